using System.Buffers;
using System.Buffers.Binary;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;

namespace DEngine.Bench.Workloads;

/// <summary>Puts to existing keys, spread across a store of 10,000 keys. History is kept and compacted.</summary>
internal sealed class StorePuts : IWorkload
{
    /// <summary>A stride that is coprime with the number of keys, so that every key is visited.</summary>
    private const int Stride = 7919;

    private readonly KeyValueStore _store = new();
    private readonly ArrayBufferWriter<byte> _reply = new(64);
    private readonly byte[] _command;
    private readonly int _keyOffset;
    private readonly int _runLength;
    private long _puts;
    private long _index;

    /// <param name="runLength">
    /// The number of puts after which the state is published to readers. With 0, it is not published again after setup.
    /// </param>
    public StorePuts(int runLength)
    {
        _runLength = runLength;
        ((IStore)_store).Engine.OnSecondLevel(++_index);
        ReadOnlySpan<byte> mark = [0xFE, 0xED, 0xFA, 0xCE];
        KeyValueCommand command = KeyValueCommand.Put(mark, new byte[Sizes.Payload]);
        _command = new byte[command.Size];
        command.Write(_command);
        _keyOffset = _command.AsSpan().IndexOf(mark);
        for (int i = 0; i < Sizes.Keys; i++) Run();
        _store.Publish(_index);
        for (int i = 0; i < Sizes.Keys; i++) Run();
    }

    public void Run()
    {
        _puts++;
        BinaryPrimitives.WriteUInt32BigEndian(_command.AsSpan(_keyOffset), (uint)(_puts * Stride % Sizes.Keys));
        Apply(_command);
        if (_puts % Compaction.Interval == 0)
        {
            Apply(Compaction.PayloadAt(_index).Span[SessionEnvelope.HeaderSize..]);
            Compaction.Check(_store);
        }

        if (_runLength > 0 && _puts % _runLength == 0) _store.Publish(_index);
    }

    private void Apply(ReadOnlySpan<byte> command)
    {
        _reply.ResetWrittenCount();
        _store.Apply(new(++_index) { Level = FeatureLevel.Second }, command, _reply);
    }
}
