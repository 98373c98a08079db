using DEngine.Core.EventLoop;
using DEngine.Core.Nodes;
using DEngine.Protocol.Client;
using DEngine.Threads;

namespace DEngine.Runtime.EventLoop;

/// <content>The application's services that run on the leader only. Any thread.</content>
public sealed partial class NodeLoop
{
    /// <summary>The term, and <see cref="Core.Orders.LeaderServices.Renew"/>; no tenure once the loop has ended. It completes on the loop, so it needs no thread of the pool.</summary>
    internal Call<(long Term, TimeSpan? Until)> RenewServiceAsync(object service)
    {
        var tenure = new CallSource<(long, TimeSpan?)>();
        if (!_inbox.Post(InboxItem.Action(Renew))) Renew(null, default);
        return tenure.Call;

        void Renew(Node? node, TimeSpan now)
        {
            (long, TimeSpan?) held = default;
            try
            {
                if (node is null) return;
                held = (node.Raft.Term, node.LeaderServices.Renew(service, now));
                Counters.Update(node);
            }
            finally
            {
                tenure.Complete(held);
            }
        }
    }

    /// <summary>Says of a command, before it is submitted, that a handler of a state machine sends it.</summary>
    internal void MarkAsHandlers(CommandBuffer command, string machine) => _node.Machines?.Feeds.Mark(command.Payload, machine);

    /// <inheritdoc cref="Core.Orders.LeaderServices.OnEnded"/>
    internal void PostServiceEnded(object service) => _inbox.Post(InboxItem.Action((node, _) => node?.LeaderServices.OnEnded(service)));
}
