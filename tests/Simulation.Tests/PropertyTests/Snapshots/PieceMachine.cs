using System.Buffers;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Tests.PropertyTests.Snapshots;

/// <summary>A state machine whose state consists of arbitrary pieces of bytes.</summary>
internal sealed class PieceMachine(bool hasDigest = true) : IStateMachine
{
    private Applier? _applier;

    public ulong DigestOf(params ReadOnlySpan<byte[]> pieces)
    {
        ulong digest = hasDigest ? 1UL : 0;
        foreach (byte[] piece in pieces) digest = Chain(digest, piece);
        return digest;
    }

    /// <summary>Begins to restore a snapshot that has no sessions.</summary>
    public SnapshotRestore BeginSnapshot() => (_applier ??= new Applier(this, new SessionOptions())).BeginRestore();

    public IStateCapture Capture() => throw new NotSupportedException();

    public IStateRestore BeginRestore() => new Built(this);

    public void Restore(IStateRestore restore, long appliedIndex)
    {
    }

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
    }

    public void Publish(long appliedIndex)
    {
    }

    private ulong Chain(ulong digest, ReadOnlySpan<byte> piece) => hasDigest ? ((digest * 31) + Crc32C.Compute(piece)) | 1 : 0;

    private sealed class Built(PieceMachine machine) : IStateRestore
    {
        public ulong StateDigest { get; private set; } = machine.DigestOf();

        public void Read(ReadOnlySpan<byte> piece) => StateDigest = machine.Chain(StateDigest, piece);

        public void Dispose()
        {
        }
    }
}
