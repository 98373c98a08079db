using System.Buffers;
using DEngine.Core.StateMachine;

namespace DEngine.Storage.Tests.Snapshots.Files;

/// <summary>Accepts any snapshot pieces. Its digest is half their number, so it has no digest before the second piece.</summary>
internal sealed class PieceCounter : IStateMachine
{
    public int Pieces { get; private set; }

    /// <summary>Restores that have not been disposed of.</summary>
    public int Held { get; private set; }

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => Assert.Fail("there is no command");

    public void Publish(long appliedIndex) => Assert.Fail("there is no command");

    public IStateCapture Capture() => throw new NotSupportedException("This state machine only reads snapshots.");

    public IStateRestore BeginRestore()
    {
        Held++;
        return new Counting(this);
    }

    public void Restore(IStateRestore restore, long appliedIndex) => Assert.Fail("nothing is put in place");

    private sealed class Counting(PieceCounter owner) : IStateRestore
    {
        public ulong StateDigest => (ulong)owner.Pieces / 2;

        public void Read(ReadOnlySpan<byte> piece) => owner.Pieces++;

        public void Dispose() => owner.Held--;
    }
}
