using DEngine.Connection;
using DEngine.RemoteSql;

namespace DEngine.Sqlite;

/// <summary>Reads the snapshot of a database from one of its nodes.</summary>
internal static class RemoteExport
{
    /// <summary>Enumerates the bytes of the snapshot, and blocks. It can move to another node only until it has the first ones.</summary>
    /// <exception cref="DEngineException">No node can serve the export, or the node has failed during it.</exception>
    public static IEnumerable<ReadOnlyMemory<byte>> Read(RemoteDatabase database, CancellationToken cancellationToken)
    {
        var request = new SqlRequest.Export(database.Consistency);
        for (var search = new NodeSearch(database); ;)
        {
            using SqlChannel channel = search.ConnectAsync(blocks: true, cancellationToken).AsTask().GetAwaiter().GetResult();
            byte[] bytes;
            try
            {
                bytes = Fetch(channel, request, cancellationToken);
            }
            catch (DEngineException error) when (error is not (UnauthenticatedException or PermissionDeniedException))
            {
                search.OnFailed(channel.Node, error);
                continue;
            }

            for (; bytes.Length > 0; bytes = Fetch(channel, request, cancellationToken)) yield return bytes;
            yield break;
        }
    }

    private static byte[] Fetch(SqlChannel channel, SqlRequest request, CancellationToken cancellationToken)
    {
        try
        {
            SqlResponse response = channel.RequestAsync(request, blocks: true, cancellationToken).AsTask().GetAwaiter().GetResult();
            return response.Failure is { } failure ? throw failure.ToException(cancellationToken) : response.Reply;
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new NotReadyException($"The connection to {channel.Node} was lost during the export: {TcpSockets.ReasonOf(error)}");
        }
    }
}
