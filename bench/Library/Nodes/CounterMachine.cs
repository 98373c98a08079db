using System.Buffers;
using System.Buffers.Binary;
using DEngine.Core.StateMachine;

namespace DEngine.Bench.Library.Nodes;

/// <summary>Counts commands, and replies with the count. A command of the wrong length is not counted, which fails the check of the replicas.</summary>
internal sealed class CounterMachine : IVersionedStateMachine
{
    private long _count, _visibleCount;

    public int Version => 1;

    public long Count => Volatile.Read(ref _visibleCount);

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        if (command.Length == ICounterNode.CommandBytes) _count++;
        Write(_count, reply);
    }

    public void Publish(long appliedIndex) => Volatile.Write(ref _visibleCount, _count);

    public IStateCapture Capture() => new CountCapture(Count);

    public IStateRestore BeginRestore() => new CountRestore();

    public void Restore(IStateRestore restore, long appliedIndex)
    {
        _count = ((CountRestore)restore).Count;
        Publish(appliedIndex);
    }

    private static void Write(long count, IBufferWriter<byte> output)
    {
        BinaryPrimitives.WriteInt64LittleEndian(output.GetSpan(sizeof(long)), count);
        output.Advance(sizeof(long));
    }

    private sealed class CountCapture(long count) : IStateCapture
    {
        private int _calls;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (++_calls == 1) Write(count, output);
            return _calls == 1;
        }

        public void Dispose()
        {
        }
    }

    private sealed class CountRestore : IStateRestore
    {
        public long Count { get; private set; }

        public void Read(ReadOnlySpan<byte> piece) => Count = BinaryPrimitives.ReadInt64LittleEndian(piece);

        public void Dispose()
        {
        }
    }
}
