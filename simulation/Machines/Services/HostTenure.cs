using DEngine.Core.Nodes;
using DEngine.Core.Orders;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Starts and stops the leader services of one process, including its event handlers and external calls. Like a real host, it follows the node's
/// <see cref="LeaderServices"/>. The services therefore also stop when the tenure lapses or a transfer is requested, and may restart in the same term.
/// They take time to stop, a transfer waits for that, and they never restart while work from the previous tenure is in progress.
/// </summary>
internal sealed class HostTenure(SimulatedWorld world, RunPlan plan, SimulatedNode node)
{
    private DeterministicRandom _random = new RandomStreams(plan.Seed).Of(Concern.Tenures, node.Position, node.IncarnationNumber);
    private long _term;
    private TimeSpan _expiresAt;

    /// <summary>
    /// The time at which the services finish stopping, and the time at which the host stops waiting for their work. It is null if the node is not waiting for
    /// them.
    /// </summary>
    private (TimeSpan DoneAt, TimeSpan TimeoutAt)? _stop;

    /// <summary>Whether the services may start new work.</summary>
    public bool IsActive { get; private set; }

    /// <summary>How many tenures this process has begun.</summary>
    public int Count { get; private set; }

    /// <summary>Whether the services have stopped, or the host has given up waiting for them.</summary>
    public bool HasStopped => !IsActive && _stop is null;

    /// <summary>Called before each pass of the node.</summary>
    /// <param name="mayRun">False if the host is stopping, or its handlers are on hold.</param>
    /// <param name="isIdle">Whether no external call is in progress.</param>
    public void Update(bool mayRun, bool isIdle)
    {
        Node running = node.Node!;
        if (IsActive)
        {
            if (mayRun && running.Raft.Term == _term && node.Now < _expiresAt && TryRenew(running)) return;
            BeginStop();
        }

        if (_stop is var (doneAt, timeoutAt))
        {
            if (world.Queue.Now < (isIdle ? doneAt : timeoutAt)) return;
            running.LeaderServices.OnEnded(this);
            _stop = null;
        }
        else if (mayRun && isIdle && TryRenew(running))
        {
            if (running.Raft.Term == _term) world.Contents.Add(Quantity.HostRestartsInTerm);
            (IsActive, Count, _term) = (true, Count + 1, running.Raft.Term);
        }
    }

    private bool TryRenew(Node running)
    {
        if (running.LeaderServices.Renew(this, node.Now) is not { } until) return false;
        _expiresAt = until;
        return true;
    }

    private void BeginStop()
    {
        TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMin;
        TimeSpan duration = world.IsSettled || _random.Chance(0.5) ? TimeSpan.Zero : _random.Between(TimeSpan.Zero, timeout);
        (IsActive, _stop) = (false, (world.Queue.Now + duration, world.Queue.Now + timeout));
    }
}
