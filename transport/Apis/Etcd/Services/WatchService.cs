using DEngine.Engine;
using DEngine.Etcd.Rpc;
using DEngine.Etcd.Services.Watches;
using Grpc.Core;

namespace DEngine.Etcd.Services;

/// <summary>etcd's service Watch.</summary>
internal sealed class WatchService(EtcdNode node) : Watch.WatchBase
{
    public override async Task Watch(IAsyncStreamReader<WatchRequest> requestStream, IServerStreamWriter<WatchResponse> responseStream, ServerCallContext context)
    {
        if (node.Handle.Parts is { View.Leader: null } parts && EtcdNode.RequiresLeader(context.GetHttpContext()))
            await OutlastElectionAsync(parts.Readiness, parts.View.WatchPatience, context.CancellationToken).ConfigureAwait(false);
        EtcdCall call = node.Enter(context, mayWatch: true);
        try
        {
            await using WatchSession session = new(node, call, responseStream, context);
            await session.RunAsync(requestStream).ConfigureAwait(false);
        }
        catch (DEngineException error) when (PassingErrors.OfRead(error) && !node.Stopping.IsCancellationRequested)
        {
            // etcd's clients give their watches up at "no leader", which they must ask for, and resume them after any other text of this code.
            bool hasNoLeader = error is NoLeaderException || (error is NotReadyException && call.View.Leader is null);
            throw hasNoLeader && EtcdNode.RequiresLeader(context.GetHttpContext())
                ? EtcdErrors.NoLeader()
                : EtcdErrors.Own(StatusCode.Unavailable, error.Message);
        }
    }

    /// <summary>
    /// Gives a new stream the time that an open one has. The streams of a leader that stops reach the other nodes just while they elect, and "no leader"
    /// would make their clients give the watches up: Kubernetes then lists all objects of a kind again.
    /// </summary>
    private async Task OutlastElectionAsync(NodeReadiness readiness, TimeSpan patience, CancellationToken cancellationToken)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, node.Stopping);
        waiting.CancelAfter(patience);
        try
        {
            await readiness.WaitReadyAsync(waiting.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested && !node.Stopping.IsCancellationRequested)
        {
            // The stream is refused next, unless the node has a leader by now.
        }
    }
}
