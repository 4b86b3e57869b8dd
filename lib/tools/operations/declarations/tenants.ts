// The operations on one tenant.

import { textField } from '../fields.ts';
import { defineAction, defineView } from '../operation.ts';
import { applyTenantAction, previewTenantAction } from '../tenants/actions.ts';
import { readTenant, type TenantVerb } from '../tenants/tenant.ts';

const fields = {
  tenant: textField({ label: 'Tenant', help: 'the tenant, as the setting "tenant" returns it' }),
};

export const tenantView = defineView({
  name: 'tenant',
  command: { name: 'tenants show', arguments: ['tenant'] as const },
  refresh: 'list',
  fields,
  read: (source, { tenant }) => readTenant(source, tenant),
});

function defineTenantAction<const Verb extends TenantVerb>(action: Verb) {
  return defineAction({
    name: `tenant/${action}` as const,
    command: { name: `tenants ${action}`, arguments: ['tenant'] as const },
    risk: action === 'reopen' ? undefined : 'always',
    fields,
    preview: (source, { tenant }) => previewTenantAction(source, action, tenant),
    apply: (source, { tenant }) => applyTenantAction(source, action, tenant),
  });
}

export const closeTenant = defineTenantAction('close');
export const eraseTenant = defineTenantAction('erase');
export const reopenTenant = defineTenantAction('reopen');

export const tenantOperations = [tenantView, closeTenant, eraseTenant, reopenTenant] as const;
