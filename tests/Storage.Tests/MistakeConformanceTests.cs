using System.Buffers;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using DEngine.Testing;

namespace DEngine.Storage.Tests;

/// <summary>The conformance suite detects mistakes that come from habits with other Raft libraries.</summary>
public sealed class MistakeConformanceTests
{
    public enum Slip
    {
        None,
        LastPieceWithFalse,
        OnePiece,
        RestoreMerges,
        KeepsItsFile,
        RestoreLacksDigest,
    }

    [Fact]
    public void A_state_machine_without_a_mistake_passes() =>
        Assert.Equal(StateMachineConformance.Cases.Count, StateMachineConformance.RunAll(() => new Fixture(Slip.None)));

    [Theory]
    [InlineData(Slip.LastPieceWithFalse, "Return true from every call that writes a piece")]
    [InlineData(Slip.OnePiece, "A snapshot piece grows with the state")]
    [InlineData(Slip.RestoreMerges, "A restore replaces everything that was there")]
    [InlineData(Slip.KeepsItsFile, "delete any old files")]
    [InlineData(Slip.RestoreLacksDigest, "would reject its own snapshot")]
    public void A_mistake_is_detected_and_its_rule_is_named(Slip slip, string rule) =>
        Assert.Contains(
            rule, Assert.Throws<ConformanceException>(() => StateMachineConformance.RunAll(() => new Fixture(slip))).Message, StringComparison.Ordinal);

    private sealed class Fixture(Slip slip) : StateMachineFixture
    {
        public override IStateMachine Create() => new Machine(slip, []);

        public override IStateMachine Restart(IStateMachine stopped) => new Machine(slip, slip == Slip.KeepsItsFile ? ((Machine)stopped).Applied : []);

        public override byte[] MakeCommand(ref DeterministicRandom random) => [(byte)random.Next(256)];
    }

    /// <summary>Each byte of a command stands for a record of a kilobyte.</summary>
    private sealed class Machine(Slip slip, List<byte> initial) : IStateMachine
    {
        private int _published = initial.Count;

        public List<byte> Applied { get; private set; } = initial;

        public ulong StateDigest => slip == Slip.RestoreLacksDigest ? (ulong)Applied.Count : 0;

        public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => Applied.AddRange(command);

        public void Publish(long appliedIndex) => _published = Applied.Count;

        public IStateCapture Capture() => new Records(slip, new Queue<byte>(Applied[.._published]));

        public IStateRestore BeginRestore() => new Records(slip, []);

        public void Restore(IStateRestore restore, long appliedIndex)
        {
            Applied = [.. slip == Slip.RestoreMerges ? Applied : [], .. ((Records)restore).Rest];
            Publish(appliedIndex);
        }
    }

    private sealed class Records(Slip slip, Queue<byte> rest) : IStateCapture, IStateRestore
    {
        private const int RecordBytes = 1024;

        public Queue<byte> Rest => rest;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            int count = slip == Slip.OnePiece ? rest.Count : Math.Min(rest.Count, 64);
            for (int i = 0; i < count; i++)
            {
                output.GetSpan(RecordBytes)[..RecordBytes].Fill(rest.Dequeue());
                output.Advance(RecordBytes);
            }

            return (slip == Slip.LastPieceWithFalse ? rest.Count : count) > 0;
        }

        public void Read(ReadOnlySpan<byte> piece)
        {
            for (int at = 0; at < piece.Length; at += RecordBytes) rest.Enqueue(piece[at]);
        }

        public void Dispose()
        {
        }
    }
}
