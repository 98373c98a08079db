using DEngine.Engine;
using DEngine.Etcd.Rpc;
using DEngine.Etcd.Services.Watches;
using Grpc.Core;

namespace DEngine.Etcd.Services;

/// <summary>Implements etcd's Watch service.</summary>
internal sealed class WatchService(EtcdNode node) : Watch.WatchBase
{
    public override async Task Watch(
        IAsyncStreamReader<WatchRequest> requestStream, IServerStreamWriter<WatchResponse> responseStream, ServerCallContext context)
    {
        if (node.Handle.Parts is { View.Leader: null } parts && EtcdNode.RequiresLeader(context.GetHttpContext()))
            await WaitForElectionAsync(parts.Readiness, parts.View.LeaderlessWatchTimeout, context.CancellationToken).ConfigureAwait(false);
        EtcdCall call = node.Enter(context, mayWatch: true);
        try
        {
            await using WatchSession session = new(node, call, responseStream, context);
            await session.RunAsync(requestStream).ConfigureAwait(false);
        }
        catch (DEngineException error) when (TransientErrors.IsTransientForRead(error) && !node.Stopping.IsCancellationRequested)
        {
            // etcd clients abandon their watches on "no leader", an error that they must opt in to. They resume them after any other Unavailable error.
            bool hasNoLeader = error is NoLeaderException || (error is NotReadyException && call.View.Leader is null);
            throw hasNoLeader && EtcdNode.RequiresLeader(context.GetHttpContext())
                ? EtcdErrors.NoLeader()
                : EtcdErrors.Own(StatusCode.Unavailable, error.Message);
        }
    }

    /// <summary>
    /// Waits for an election to finish, which gives a new stream the same time as an open one. When a leader stops, its streams reach the other nodes during
    /// the election, and "no leader" would make their clients abandon the watches. Kubernetes would then list all objects of a kind again.
    /// </summary>
    private async Task WaitForElectionAsync(NodeReadiness readiness, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, node.Stopping);
        waiting.CancelAfter(timeout);
        try
        {
            await readiness.WaitReadyAsync(waiting.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested && !node.Stopping.IsCancellationRequested)
        {
            // The caller rejects the stream next, unless the node has a leader by now.
        }
    }
}
