using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines.Durable;

namespace DEngine.Simulation.Machines.Threads;

/// <summary>A durable database whose commands run on a <see cref="SimulatedDatabaseThread"/>. Nothing else may use it while that thread has a batch.</summary>
/// <param name="inner">An empty database.</param>
/// <param name="disk">The node's disk for durable state machines.</param>
/// <param name="thread">The thread of this process.</param>
/// <param name="timeLimit">The application's time limit for commands and migrations, or zero if it has none.</param>
internal sealed class ThreadedMachine(CustomMachine inner, MachineDisk disk, SimulatedDatabaseThread thread, TimeSpan timeLimit)
    : DurableMachine(inner, disk, firstDurableVersion: 1), IThreadedStateMachine, IDeferredWrites
{
    public Func<bool>? IsInterrupted { get; set; }

    public DatabaseReader Reader => thread.Reader;

    public long PendingBytes => SizeInBytes;

    public bool WantsPublish => thread.PublishesEarly();

    public TimeSpan? TimeLimitOf(bool isMigration) => timeLimit > TimeSpan.Zero ? timeLimit : null;

    public IStateCapture Capture(out long receipt)
    {
        thread.OnCapturedDuringBatch();
        receipt = NewestReceipt;
        return CapturePublished();
    }

    protected override void OnUsed() =>
        Invariant.Holds(!thread.ExcludesCaller, "the event loop leaves a database alone while its thread has a batch (U21)", NewestReceipt, Directory);

    /// <summary>An interrupted command has changed the state already, so only a rollback makes that state right again.</summary>
    protected override void OnExecuted()
    {
        if (thread.Polls && IsInterrupted?.Invoke() == true) throw new OperationCanceledException("The command was interrupted.");
    }
}
