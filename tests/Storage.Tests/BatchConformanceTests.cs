using System.Buffers;
using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using DEngine.Testing;
using DEngine.Tests.Durable;

namespace DEngine.Storage.Tests;

public sealed class BatchConformanceTests
{
    private static readonly StateMachineCase Batches = StateMachineConformance.Cases.Single(one => one.Name.Contains("batch", StringComparison.Ordinal));

    [Theory]
    [InlineData(false, true, false)]
    [InlineData(true, false, false)]
    [InlineData(true, true, true)]
    public void A_state_machine_that_ignores_a_repeated_index_fails_only_if_it_gets_batches(bool ignoresRepeats, bool usesBatches, bool fails)
    {
        using var fixture = new Fixture(ignoresRepeats, usesBatches);
        if (fails) Assert.Contains("share their Index", Assert.Throws<ConformanceException>(() => Batches.Run(fixture)).Message, StringComparison.Ordinal);
        else Batches.Run(fixture);
    }

    private sealed class Fixture(bool ignoresRepeats, bool usesBatches) : StateMachineFixture
    {
        public override bool UsesBatches => usesBatches;

        public override IStateMachine Create() => ignoresRepeats ? new IgnoresRepeats(new FileTally(version: 2)) : new FileTally(version: 2);

        public override byte[] MakeCommand(ref DeterministicRandom random) => Encoding.UTF8.GetBytes($"word {random.Next(20)}");
    }

    private sealed class IgnoresRepeats(IStateMachine inner) : IStateMachine
    {
        private long _lastIndex;

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
        {
            if (context.Index > _lastIndex) inner.Apply(context, command, reply);
            _lastIndex = context.Index;
        }

        public void Publish(long appliedIndex) => inner.Publish(appliedIndex);

        public IStateCapture Capture() => inner.Capture();

        public IStateRestore BeginRestore() => inner.BeginRestore();

        public void Restore(IStateRestore restore, long appliedIndex) => inner.Restore(restore, appliedIndex);
    }
}
