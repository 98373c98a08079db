using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Engine;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Machines;

public sealed class SlowStopTests
{
    [Fact]
    public async Task A_graceful_stop_waits_for_a_slow_snapshot_that_makes_progress()
    {
        var machine = new SlowMachine();
        await using var cluster = new EngineCluster(1) { StateMachines = { ["own"] = () => machine } };
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await engine.StateMachine<SlowMachine>().ProposeBytesAsync(new byte[1]);

        await cluster.StopNodeAsync(1);

        Assert.True(machine.IsWritten);
        Assert.DoesNotContain(cluster.Loggers.LinesOf(EngineLog.EngineCategory), line => line.Contains("without a new snapshot", StringComparison.Ordinal));
    }

    /// <summary>Takes seven seconds to write its state, which is longer than a stop waits without progress.</summary>
    private sealed class SlowMachine : IStateMachine
    {
        public bool IsWritten { get; private set; }

        public IStateCapture Capture() => new SlowCapture(this);

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => reply.Write(command);

        public void Publish(long appliedIndex)
        {
        }

        public IStateRestore BeginRestore() => throw new InvalidOperationException("This node has no snapshot.");

        public void Restore(IStateRestore restore, long appliedIndex) => throw new InvalidOperationException("This node has no snapshot.");

        private sealed class SlowCapture(SlowMachine machine) : IStateCapture
        {
            private int _pieces;

            public bool WriteNext(IBufferWriter<byte> output)
            {
                if (_pieces++ == 70)
                {
                    machine.IsWritten = true;
                    return false;
                }

                Thread.Sleep(100);
                output.Write<byte>([1]);
                return true;
            }

            public void Dispose()
            {
            }
        }
    }
}
