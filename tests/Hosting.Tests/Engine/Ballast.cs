using System.Buffers;
using DEngine.Core.StateMachine;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>A state of 12 MiB that never changes, and whose restore a test can hold after 10 MiB.</summary>
/// <param name="mayFinish">Releases a held restore. If null, restores are not held.</param>
/// <param name="onApply">Runs on the loop's thread.</param>
internal sealed class Ballast(ManualResetEventSlim? mayFinish = null, Action? onApply = null) : IStateMachine
{
    public const string Name = "ballast";

    private const int PieceBytes = 64 << 10, Pieces = 192, HeldPiece = 160;

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => onApply?.Invoke();

    public void Publish(long appliedIndex)
    {
    }

    public IStateCapture Capture() => new Writer();

    public IStateRestore BeginRestore() => new Reader(mayFinish);

    public void Restore(IStateRestore restore, long appliedIndex) => restore.Dispose();

    private sealed class Writer : IStateCapture
    {
        private int _written;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (_written++ >= Pieces) return false;
            output.Write(new byte[PieceBytes]);
            return true;
        }

        public void Dispose()
        {
        }
    }

    private sealed class Reader(ManualResetEventSlim? mayFinish) : IStateRestore
    {
        private int _read;

        public void Read(ReadOnlySpan<byte> piece)
        {
            if (++_read == HeldPiece) mayFinish?.Wait(EngineCluster.WaitLimit);
        }

        public void Dispose()
        {
        }
    }
}
