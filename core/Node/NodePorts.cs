using System.ComponentModel;
using DEngine.Core.Archive;
using DEngine.Core.Pacing;
using DEngine.Core.Persistence;
using DEngine.Core.Reads;
using DEngine.Core.Snapshots;

namespace DEngine.Core.Nodes;

/// <summary>The world outside a node.</summary>
/// <param name="Network">How frames leave.</param>
/// <param name="Persistence">Where what must become durable is submitted.</param>
/// <param name="Snapshots">Where work on snapshots is submitted.</param>
/// <param name="Replies">Where answers are left.</param>
/// <param name="Observer">Told what people want to know.</param>
/// <param name="Permit">Where the gate of reads publishes; null: there is one thread only.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct NodePorts(
    INetwork Network, IPersistence Persistence, ISnapshotPort Snapshots, IReplySink Replies, INodeObserver Observer, IPublishedPermit? Permit = null)
{
    /// <summary>
    /// A monotonic clock that goes on within a pass; only differences are used. With it the node times the application's state machines, ends a run of slow
    /// commands in time for heartbeats, and refuses a backlog. Null: applying counts as free.
    /// </summary>
    public Func<TimeSpan>? Clock { get; init; }

    /// <summary>What the wall clock showed at the monotonic instant of the present pass, in milliseconds since 1970. Null: the node has no wall clock.</summary>
    internal Func<TimeSpan, long>? DateMsAt { get; init; }

    /// <summary>Null: the node has no archive.</summary>
    internal IArchivePort? Archive { get; init; }

    /// <summary>Runs a job on another thread, and then gives it to <see cref="Node.OnChecked"/>. Null: the loop checks all commands itself.</summary>
    internal Action<CheckJob>? SubmitCheck { get; init; }

    /// <summary>Needs a <see cref="Clock"/>.</summary>
    internal IMachineCallWatcher? CallWatcher { get; init; }
}
