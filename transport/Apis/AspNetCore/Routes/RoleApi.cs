using System.Text.Json;
using DEngine.Store;

namespace DEngine.Server.Http;

/// <summary>Serves a role's permissions on services. Users, roles and key permissions are served by the etcd API, which has no concept of services.</summary>
internal sealed class RoleApi(HttpRequestLimits limits)
{
    private static readonly string[] RevokeNames = ["role", "service", "message"], GrantNames = [.. RevokeNames, "access"];

    public static async Task ShowAsync(HttpContext context, IKeyValueClient client)
    {
        string name = System.Text.Encoding.UTF8.GetString(new QueryText(context.Request.QueryString.Value, "role").Require("role"));
        StoreRole role = await client.Auth.GetRoleAsync(name, context.RequestAborted).ConfigureAwait(false)
            ?? throw new InvalidRequestException(
                $"There is no role \"{NamedFields.Shortened(name)}\". `dengine role list` shows the roles.", ErrorCodes.RoleNotFound);
        await ApiResponse.WriteAsync(context, role, Write).ConfigureAwait(false);
    }

    public async Task GrantAsync(HttpContext context, IKeyValueClient client)
    {
        Change change = await ReadAsync(context, GrantNames).ConfigureAwait(false);
        ServiceAccess access = ServiceAccessText.TryParse(change.Access ?? "")
            ?? throw new ApiException(ApiError.InvalidRequest($"access must be {ServiceAccessText.Allowed}"));
        await client.Auth.GrantServicePermissionAsync(change.Role, change.Service, access, change.Message, context.RequestAborted).ConfigureAwait(false);
        await WriteDoneAsync(context).ConfigureAwait(false);
    }

    public async Task RevokeAsync(HttpContext context, IKeyValueClient client)
    {
        Change change = await ReadAsync(context, RevokeNames).ConfigureAwait(false);
        await client.Auth.RevokeServicePermissionAsync(change.Role, change.Service, change.Message, context.RequestAborted).ConfigureAwait(false);
        await WriteDoneAsync(context).ConfigureAwait(false);
    }

    private static Task WriteDoneAsync(HttpContext context) =>
        ApiResponse.WriteAsync(context, true, static (json, succeeded) => json.WriteBoolean("succeeded"u8, succeeded));

    private static void Write(Utf8JsonWriter json, StoreRole role)
    {
        json.WriteStartArray("service_permissions"u8);
        foreach (ServicePermission given in role.ServicePermissions)
        {
            json.WriteStartObject();
            json.WriteString("access"u8, ServiceAccessText.Of(given.Access));
            json.WriteString("service"u8, given.Service);
            if (given.Message.Length > 0) json.WriteString("message"u8, given.Message);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private ValueTask<Change> ReadAsync(HttpContext context, string[] names) => SmallBody.ReadAsync(context, limits, names, static body =>
    {
        return new Change(Required("role"), Required("service"), body.FindText("message"), body.FindText("access"));

        string Required(string name) => body.FindText(name) ?? throw body.InvalidField(name, "is missing");
    });

    private sealed record Change(string Role, string Service, string? Message, string? Access);
}
