using DEngine.Core.EventLoop;
using DEngine.Core.Nodes;
using DEngine.Protocol.Client;
using DEngine.Threads;

namespace DEngine.Runtime.EventLoop;

/// <content>Support for the application's leader services. Thread-safe.</content>
internal sealed partial class NodeLoop
{
    /// <summary>
    /// Returns the current term, its fencing token, and the result of <see cref="Core.Orders.LeaderServices.Renew"/>, which is the time until which a leader
    /// service may run. There is no such time if the loop has ended. The call completes on the event loop, so it needs no thread pool thread.
    /// </summary>
    internal Call<(long Term, long Token, TimeSpan? Until)> RenewServiceAsync(object service)
    {
        var tenure = new CallSource<(long, long, TimeSpan?)>();
        if (!_inbox.Post(InboxItem.Action(Renew))) Renew(null, default);
        return tenure.Call;

        void Renew(Node? node, TimeSpan now)
        {
            (long, long, TimeSpan?) held = default;
            try
            {
                if (node is null) return;
                held = (node.Raft.Term, node.Raft.LeaderFencingToken, node.LeaderServices.Renew(service, now));
                Counters.Update(node);
            }
            finally
            {
                tenure.Complete(held);
            }
        }
    }

    /// <summary>Marks a command as sent by one of a state machine's handlers. Call it before the command is submitted.</summary>
    internal void MarkAsHandlerCommand(CommandBuffer command, string machine) => _node.Machines?.Feeds.Mark(command.Payload, machine);

    /// <inheritdoc cref="Core.Orders.LeaderServices.OnEnded"/>
    internal void PostServiceEnded(object service) => _inbox.Post(InboxItem.Action((node, _) => node?.LeaderServices.OnEnded(service)));
}
