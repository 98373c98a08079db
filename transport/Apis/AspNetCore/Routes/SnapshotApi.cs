using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using DEngine.Engine;
using DEngine.Protocol.Messages;

namespace DEngine.Server.Http;

/// <summary>Serves backups: streams all replicated state to the caller, or writes it to the archive.</summary>
internal sealed class SnapshotApi(NodeHandle node, HttpRequestLimits limits)
{
    public async Task BackUpAsync(HttpContext context)
    {
        _ = await RequestReader.ReadAsync(context, RequestFields.None, RequestFields.None, limits, limits.BodyBytesMax).ConfigureAwait(false);
        (long Revision, string History) point;
        try
        {
            point = await node.RequireReady().Backups.BackUpNowAsync(Callers.AdministratorOf(context), context.RequestAborted).ConfigureAwait(false);
        }
        catch (IOException failure)
        {
            throw new ApiException(ApiError.Conflict(failure.Message));
        }

        await ApiResponse.WriteAsync(context, point, static (json, point) =>
        {
            json.WriteNumber("revision"u8, point.Revision);
            json.WriteString("history"u8, point.History);
        }).ConfigureAwait(false);
    }

    public async Task SnapshotAsync(HttpContext context)
    {
        QueryText query = new(context.Request.QueryString.Value, "consistency");
        ReadConsistency consistency = ConsistencyNames.Find(query) ?? ReadConsistency.Linearizable;
        NodeBackups backups = node.RequireReady().Backups;
        HttpResponse response = context.Response;
        response.ContentType = "application/octet-stream";
        response.Headers.ContentDisposition = "attachment; filename=\"dengine.snap\"";
        if (consistency == ReadConsistency.Eventual)
            node.AddMembershipHeader(context);
        if (HttpMethods.IsHead(context.Request.Method))
            return;
        try
        {
            await backups.WriteSnapshotAsync(Callers.AdministratorOf(context),
                response.BodyWriter.AsStream(), consistency, context.RequestAborted).ConfigureAwait(false);
        }
        catch (CaptureFailedException failure) when (!response.HasStarted)
        {
            throw new ApiException(ErrorOf(failure));
        }
        catch (Exception e) when (
            e is StorageDamagedException or CaptureFailedException or DEngineException && response.HasStarted && LateError.IsAskedFor(context.Request))
        {
            await response.BodyWriter.WriteAsync(LateError.Encode(ErrorOf(e)), context.RequestAborted).ConfigureAwait(false);
        }
    }

    private static ApiError ErrorOf(Exception failure) => failure is CaptureFailedException
        ? new ApiError(StatusCodes.Status503ServiceUnavailable, ErrorCodes.Halted, failure.Message)
        : ApiError.From(failure);
}
