using DEngine.Etcd.Rpc;
using DEngine.Etcd.Services.Watches;
using Grpc.Core;

namespace DEngine.Etcd.Services;

/// <summary>etcd's service Watch.</summary>
internal sealed class WatchService(EtcdNode node) : Watch.WatchBase
{
    public override async Task Watch(IAsyncStreamReader<WatchRequest> requestStream, IServerStreamWriter<WatchResponse> responseStream, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        try
        {
            using WatchSession session = new(node, call, responseStream, context);
            await session.RunAsync(requestStream).ConfigureAwait(false);
        }
        catch (DEngineException error) when (error is NoLeaderException or NotReadyException or OverloadedException && !node.Stopping.IsCancellationRequested)
        {
            // etcd's clients give their watches up at "no leader", which they must ask for, and resume them after any other text of this code.
            bool hasNoLeader = error is NoLeaderException || (error is NotReadyException && call.Engine.Leader is null);
            throw hasNoLeader && EtcdNode.RequiresLeader(context.GetHttpContext())
                ? EtcdErrors.NoLeader()
                : EtcdErrors.Own(StatusCode.Unavailable, error.Message);
        }
    }
}
