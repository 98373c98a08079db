using DEngine.Core.Archive;
using DEngine.Core.Pacing;
using DEngine.Core.Persistence;
using DEngine.Core.Reads;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Replicas;

namespace DEngine.Core.Nodes;

/// <summary>A node's interfaces to the outside world.</summary>
/// <param name="Network">Sends frames to peers.</param>
/// <param name="Persistence">Receives the data that must become durable.</param>
/// <param name="Snapshots">Receives the work on snapshots.</param>
/// <param name="Replies">Receives the responses for callers.</param>
/// <param name="Observer">Receives the events that are of interest to operators.</param>
/// <param name="Permit">Where the read gate publishes its permit for other threads, or null if there is only one thread.</param>
internal readonly record struct NodePorts(
    INetwork Network, IPersistence Persistence, ISnapshotPort Snapshots, IReplySink Replies, INodeObserver Observer, IPublishedPermit? Permit = null)
{
    /// <summary>
    /// A monotonic clock that keeps running within a pass. Only differences are used. The node uses it to time the application's state machines, to end a run
    /// of slow commands in time for heartbeats, and to reject commands when a backlog builds up. If it is null, applying is assumed to take no time.
    /// </summary>
    public Func<TimeSpan>? Clock { get; init; }

    /// <summary>
    /// Returns the wall clock time at the monotonic instant of the current pass, in milliseconds since 1970. It is null if the node has no wall clock.
    /// </summary>
    internal Func<TimeSpan, long>? DateMsAt { get; init; }

    /// <summary>The archive's port, or null if the node has no archive.</summary>
    internal IArchivePort? Archive { get; init; }

    /// <summary>
    /// Runs a job on another thread, and then passes it to <see cref="Node.OnChecked"/>. If it is null, the event loop checks all commands itself.
    /// </summary>
    internal Action<CheckJob>? SubmitCheck { get; init; }

    /// <summary>Runs the commands of databases. If it is null, the event loop runs them.</summary>
    internal IBatchPort? Batches { get; init; }

    /// <summary>Monitors the calls to the application's state machines. It requires a <see cref="Clock"/>.</summary>
    internal IMachineCallWatcher? CallWatcher { get; init; }
}
