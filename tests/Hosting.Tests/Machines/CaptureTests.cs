using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Machines;

public sealed class CaptureTests
{
    [Fact]
    public async Task A_backup_that_is_cancelled_while_the_loop_captures_disposes_of_the_capture()
    {
        using var caller = new CancellationTokenSource();
        using var machine = new CancellingMachine(caller);
        await using var cluster = new EngineCluster(1) { StateMachines = { ["own"] = () => machine } };
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await engine.StateMachine<CancellingMachine>().ProposeBytesAsync(new byte[1]);
        machine.IsArmed = true;
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => engine.WriteSnapshotAsync(Stream.Null, cancellationToken: caller.Token));
        Assert.True(machine.IsReleased);
    }

    private sealed class CancellingMachine(CancellationTokenSource caller) : IStateMachine, IStateCapture
    {
        public bool IsArmed { get; set; }

        public bool IsReleased { get; private set; }

        public IStateCapture Capture()
        {
            if (IsArmed) caller.Cancel();
            return this;
        }

        public bool WriteNext(IBufferWriter<byte> output) => false;

        public void Dispose() => IsReleased = IsArmed;

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => reply.Write(command);

        public void Publish(long appliedIndex)
        {
        }

        public IStateRestore BeginRestore() => throw new InvalidOperationException("This node has no snapshot.");

        public void Restore(IStateRestore restore, long appliedIndex) => throw new InvalidOperationException("This node has no snapshot.");
    }
}
