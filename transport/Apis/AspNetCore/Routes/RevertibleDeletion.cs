using DEngine.Store;

namespace DEngine.Server.Http;

/// <summary>
/// Lets the command line ask its user before a deletion that history is too small to hold. Only a request with <see cref="Parameter"/> in its query is checked,
/// because deleting is the remedy for a full store. Older releases ignore the parameter.
/// </summary>
internal static class RevertibleDeletion
{
    public const string Parameter = "only_if_revertible";
    public const string ErrorCode = "not_revertible";

    /// <summary>Throws if the request has the parameter, and deleting all keys with the prefix could not be reverted.</summary>
    public static async Task DemandAsync(HttpContext context, NodeStore node, ReadOnlyMemory<byte> prefix)
    {
        if (!context.Request.Query.ContainsKey(Parameter) || !node.HasKeys) return;
        KeyRange keys = KeyRange.Prefix(prefix);
        long? bytes = await DeletionPreview.FindOversizeAsync(node.Service, Callers.Of(context), keys, context.RequestAborted).ConfigureAwait(false);
        if (bytes is null) return;
        throw new ApiException(new ApiError(StatusCodes.Status409Conflict, ErrorCode,
            $"this deletion cannot be undone with 'dengine revert', because its {(bytes >> 20) + 1} MiB of keys and values do not fit in the store's history"));
    }
}
