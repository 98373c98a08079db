using System.Text.Json;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Quotas;
using DEngine.Quotas;
using DEngine.Store;

namespace DEngine.Server.Http;

/// <summary>Serves quotas over HTTP.</summary>
internal sealed class QuotaApi(NodeHandle node, HttpRequestLimits limits)
{
    private static readonly string[] DeleteNames = ["user", "prefix"];
    private static readonly string[] SetNames = [.. DeleteNames, QuotaReport.RequestsPerSecond, QuotaReport.Leases, QuotaReport.Bytes, QuotaReport.Keys];

    private NodeStore Store => node.Require().Store;

    public async Task ListAsync(HttpContext context)
    {
        _ = new QueryText(context.Request.QueryString.Value);
        _ = await Store.Service.ConfirmAsync(ReadConsistency.Linearizable, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, QuotaReport.Of(Store.Service), Write).ConfigureAwait(false);
    }

    public async Task SetAsync(HttpContext context)
    {
        Quota quota = await SmallBody.ReadAsync(context, limits, SetNames, Read).ConfigureAwait(false);
        await QuotaAdmin.SetAsync(Store, Callers.Of(context), quota, context.RequestAborted).ConfigureAwait(false);

        // A follower gets the result before it has applied the entry. The quota is already set, so a failure to catch up is not an error.
        _ = await Store.Service.Access.CatchUpAsync(context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, QuotaReport.Of(Store.Service).Where(use => (use.Kind, use.Name) == (quota.Kind, quota.Name)), Write)
            .ConfigureAwait(false);
    }

    public async Task DeleteAsync(HttpContext context)
    {
        Quota quota = await SmallBody.ReadAsync(context, limits, DeleteNames, Read).ConfigureAwait(false);
        bool existed = await QuotaAdmin.DeleteAsync(Store, Callers.Of(context), quota.Kind, quota.Name, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, existed, static (json, succeeded) => json.WriteBoolean("succeeded"u8, succeeded)).ConfigureAwait(false);
    }

    public static void Write(Utf8JsonWriter json, IEnumerable<QuotaUse> uses)
    {
        json.WriteStartArray("quotas"u8);
        foreach (QuotaUse use in uses)
        {
            json.WriteStartObject();
            json.WriteString(use.Kind == QuotaKind.User ? "user"u8 : "prefix"u8, use.Name);
            json.WriteString("resource"u8, use.Resource);
            json.WriteNumber("limit"u8, use.Limit);
            json.WriteNumber("used"u8, use.Used);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static Quota Read(JsonFields body)
    {
        if (body.IsBase64("key_encoding") == true) throw body.InvalidField("key_encoding", "must be utf8: the prefix of a quota is text");
        Quota named = (body.FindText("user"), body.FindText("prefix")) switch
        {
            ({ } user, null) => new Quota(QuotaKind.User, user),
            (null, { } prefix) => new Quota(QuotaKind.Prefix, prefix),
            _ => throw new ApiException(ApiError.InvalidRequest("give either user or prefix")),
        };
        return named with
        {
            RequestsPerSecond = body.FindNumber(QuotaReport.RequestsPerSecond, min: 1),
            Leases = body.FindNumber(QuotaReport.Leases),
            Bytes = body.FindNumber(QuotaReport.Bytes),
            Keys = body.FindNumber(QuotaReport.Keys),
        };
    }
}
