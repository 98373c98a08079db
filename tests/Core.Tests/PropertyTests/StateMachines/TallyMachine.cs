using System.Buffers;
using DEngine.Core.StateMachine;

namespace DEngine.Core.Tests.PropertyTests.StateMachines;

/// <summary>
/// A state machine that stores the first byte of each command, one per snapshot piece, and counts open captures and restores.
/// It rejects empty commands.
/// </summary>
internal sealed class TallyMachine : IStateMachine, IDisposable
{
    public List<byte> Bytes { get; private set; } = [];

    /// <summary>The length of the next reply.</summary>
    public int ReplyBytes { get; set; }

    /// <summary>The number of captures and restores that have been neither disposed of nor installed.</summary>
    public int Open { get; private set; }

    public bool IsDisposed { get; private set; }

    public bool CanApply(ReadOnlySpan<byte> command) => !command.IsEmpty;

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        Bytes.Add(command.IsEmpty ? (byte)0 : command[0]);
        reply.Write(new byte[ReplyBytes]);
    }

    public void Publish(long appliedIndex)
    {
    }

    public IStateCapture Capture() => OpenCopy([.. Bytes]);

    public IStateRestore BeginRestore() => OpenCopy([]);

    public void Restore(IStateRestore restore, long appliedIndex) => (Bytes, Open) = ([.. ((Pieces)restore).Bytes], Open - 1);

    public void Dispose() => IsDisposed = true;

    private Pieces OpenCopy(List<byte> bytes)
    {
        Open++;
        return new Pieces(this, new Queue<byte>(bytes));
    }

    private sealed class Pieces(TallyMachine owner, Queue<byte> bytes) : IStateCapture, IStateRestore
    {
        public Queue<byte> Bytes => bytes;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (!bytes.TryDequeue(out byte next)) return false;
            output.Write([next]);
            return true;
        }

        public void Read(ReadOnlySpan<byte> piece) => bytes.Enqueue(piece[0]);

        public void Dispose() => owner.Open--;
    }
}
