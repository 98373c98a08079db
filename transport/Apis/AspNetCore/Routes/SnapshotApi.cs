using DEngine.Core.Persistence;
using DEngine.Engine;
using DEngine.Protocol.Messages;

namespace DEngine.Server.Http;

/// <summary>Everything replicated as one stream of bytes, for a backup.</summary>
internal sealed class SnapshotApi(NodeHandle node)
{
    public async Task SnapshotAsync(HttpContext context)
    {
        QueryText query = new(context.Request.QueryString.Value, "consistency");
        ReadConsistency consistency = ConsistencyNames.Find(query) ?? ReadConsistency.Linearizable;
        NodeBackups backups = node.RequireReady().Backups;
        HttpResponse response = context.Response;
        response.ContentType = "application/octet-stream";
        response.Headers.ContentDisposition = "attachment; filename=\"dengine.snap\"";
        if (consistency == ReadConsistency.Eventual)
            node.TellStanding(context);
        if (HttpMethods.IsHead(context.Request.Method))
            return;
        try
        {
            await backups.WriteSnapshotAsync(Callers.AdministratorOf(context), response.BodyWriter.AsStream(), consistency, context.RequestAborted).ConfigureAwait(false);
        }
        catch (Exception e) when (e is StorageDamagedException or DEngineException && response.HasStarted && LateError.IsAskedFor(context.Request))
        {
            await response.BodyWriter.WriteAsync(LateError.Encode(ApiError.From(e)), context.RequestAborted).ConfigureAwait(false);
        }
    }
}
