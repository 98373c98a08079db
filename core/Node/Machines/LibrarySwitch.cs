using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Pauses a database's commands while a majority of the voters has a new library, and copies the state. Each command would halt those replicas again, so
/// under constant load the cluster could never switch to that library (<see cref="LibraryRule"/>).
/// </summary>
/// <remarks>The pause has a time limit, because a copy can fail. The next one begins when one of those voters reconnects.</remarks>
internal sealed class LibrarySwitch(StateMachineSet set, RaftNode raft, NodeOptions options, Predicate<NodeId> isConnected)
{
    /// <summary>A rate of copying that even a slow voter reaches.</summary>
    private const double CopiedBytesPerSecond = 4 << 20;

    /// <summary>This is enough for a transfer to get past a silent peer, and to start again if it has missed the last commands.</summary>
    private const int TimeoutsForCopy = 10;

    private readonly Predicate<NodeId> _isUp = voter => voter == raft.Id || isConnected(voter);

    /// <summary>When the pause ends, for each replica whose switch is pending.</summary>
    private readonly Dictionary<Replica, TimeSpan> _deadlines = [];

    /// <summary>Returns the rejection that makes a caller retry its command, or null if the replica's commands are not paused.</summary>
    public Rejection? RejectionOf(Replica replica, TimeSpan now) => raft.IsLeader && _deadlines.TryGetValue(replica, out TimeSpan deadline) && now < deadline
        ? new Rejection(CommandStatus.NoLeader, RejectionCause.Halted)
        {
            Machine = replica.Name,
            Subject = $"The database \"{replica.Name}\" is switching to another SQLite library. Commands continue when the updated nodes have copied it.",
        }
        : null;

    public void Tick(Replica replica, StateTransfer transfer, TimeSpan now)
    {
        if (replica.Code is not { Database: not null } code || LibraryRule.FindPending(set.Registry, replica.Name, replica.Record, _isUp) is null)
        {
            _deadlines.Remove(replica);
            return;
        }

        TimeSpan limit = (TimeoutsForCopy * options.Raft.ElectionTimeoutMax) + TimeSpan.FromSeconds(code.Bytes / CopiedBytesPerSecond);

        // A copy from before the pause lacks commands, and a replica that has halted repeatedly would wait long for its next one.
        if (_deadlines.TryAdd(replica, now + limit)) transfer.Restart();
    }
}
