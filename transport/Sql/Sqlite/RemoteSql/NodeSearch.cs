using System.Diagnostics;
using DEngine.Connection;
using DEngine.Tls;

namespace DEngine.Sqlite;

/// <summary>
/// Finds a node for one request that has had no effect so far. It tries every node once, and then tries again for <see cref="RemoteDatabase.RetryTime"/>,
/// unless all of them have rejected the caller for a reason that waiting does not fix.
/// </summary>
internal sealed class NodeSearch(RemoteDatabase database)
{
    private readonly Dictionary<NodeAddress, Exception> _failures = [];
    private long? _firstFailedAt;

    /// <exception cref="DEngineException">No node can serve the request.</exception>
    public async ValueTask<SqlChannel> ConnectAsync(bool blocks, CancellationToken cancellationToken)
    {
        if (_failures.Count == 0 && database.TakeIdle() is { } idle) return idle;
        while (true)
        {
            if (_failures.Count == database.Nodes.Length) await BeginRoundAsync(blocks, cancellationToken).ConfigureAwait(false);
            NodeAddress node = database.Nodes.Skip(database.Current).Concat(database.Nodes).First(other => !_failures.ContainsKey(other));
            try
            {
                return await database.ConnectAsync(node, blocks, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception error)
                when (TcpSockets.IsConnectionGone(error) || error is DEngineException and not (UnauthenticatedException or PermissionDeniedException))
            {
                cancellationToken.ThrowIfCancellationRequested();
                OnFailed(node, error);
            }
        }
    }

    public void OnFailed(NodeAddress node, Exception error)
    {
        _failures[node] = error;
        _firstFailedAt ??= Stopwatch.GetTimestamp();
        database.OnFailed(node);
    }

    private async ValueTask BeginRoundAsync(bool blocks, CancellationToken cancellationToken)
    {
        bool isLate = database.RetryTime != Timeout.InfiniteTimeSpan && Stopwatch.GetElapsedTime(_firstFailedAt!.Value) >= database.RetryTime;
        if (isLate || _failures.Values.All(static error => error is InvalidRequestException or TlsException { IsRejection: true })) throw Summarize();
        if (blocks) Thread.Sleep(TransientErrors.RetryDelay);
        else await Task.Delay(TransientErrors.RetryDelay, cancellationToken).ConfigureAwait(false);
        _failures.Clear();
    }

    /// <summary>If all nodes have given the same error, the caller gets that one.</summary>
    private DEngineException Summarize()
    {
        if (_failures.Values.First() is DEngineException first && _failures.Values.All(error => (error as DEngineException)?.Code == first.Code)) return first;
        IEnumerable<string> reasons = _failures.Select(static failure => $"{failure.Key}: {TcpSockets.ReasonOf(failure.Value).TrimEnd('.')}.");
        return new NoLeaderException($"No node can serve the database \"{database.Name}\". Nothing was written. {string.Join(' ', reasons)}");
    }
}
