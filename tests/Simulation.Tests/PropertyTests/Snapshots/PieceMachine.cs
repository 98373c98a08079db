using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>A state machine whose state is any pieces of bytes. It counts what it has handed out and has not got back.</summary>
internal sealed class PieceMachine(bool hasDigest = true) : IStateMachine
{
    public const string Failure = "the state cannot be written";

    private Applier? _applier;

    /// <summary>Captures, and states that are built aside.</summary>
    public int Lent { get; set; }

    public ulong DigestOf(params ReadOnlySpan<byte[]> pieces)
    {
        ulong digest = hasDigest ? 1UL : 0;
        foreach (byte[] piece in pieces) digest = Chain(digest, piece);
        return digest;
    }

    /// <param name="pieces">The state.</param>
    /// <param name="failsAt">So many pieces are written before it gives up; -1: all.</param>
    public IStateCapture Capture(byte[][] pieces, int failsAt) => new Captured(Lend(), pieces, failsAt);

    /// <summary>For a snapshot that has no sessions.</summary>
    public SnapshotRestore BeginSnapshot() => (_applier ??= new Applier(this, new SessionOptions())).BeginRestore();

    public IStateCapture Capture() => Capture([], failsAt: -1);

    public IStateRestore BeginRestore() => new Built(Lend());

    public void Restore(IStateRestore restore, long appliedIndex) => Lent--;

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
    }

    public void Publish(long appliedIndex)
    {
    }

    private ulong Chain(ulong digest, ReadOnlySpan<byte> piece) => hasDigest ? ((digest * 31) + Crc32C.Compute(piece)) | 1 : 0;

    private PieceMachine Lend()
    {
        Lent++;
        return this;
    }

    private sealed class Captured(PieceMachine machine, byte[][] pieces, int failsAt) : IStateCapture
    {
        private int _next;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (_next == failsAt) throw new CaptureFailedException(Failure);
            if (_next == pieces.Length) return false;
            output.Write(pieces[_next++]);
            return true;
        }

        public void Dispose() => machine.Lent--;
    }

    private sealed class Built(PieceMachine machine) : IStateRestore
    {
        public ulong StateDigest { get; private set; } = machine.DigestOf();

        public void Read(ReadOnlySpan<byte> piece) => StateDigest = machine.Chain(StateDigest, piece);

        public void Dispose() => machine.Lent--;
    }
}
