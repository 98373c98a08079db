using System.Buffers;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Tests.PropertyTests.Edits;

/// <summary>The bank as a durable state machine. A command is the amount of a deposit, and its reply is the balance.</summary>
internal sealed class DurableBank(BankCode code, BankFiles files) : IDurableStateMachine
{
    private ImmutableArray<int> _applied = [];
    private BankFiles.Content? _open;

    public ImmutableArray<int> Postings { get; private set; } = [];

    public int Version => code.Version;

    public int FirstDurableVersion => 1;

    public long SizeInBytes => Postings.Length * sizeof(int);

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        _applied = _applied.Add(BitConverter.ToInt32(command) - code.Fee);
        reply.Write(BitConverter.GetBytes(code.HidesBalance ? 0 : _applied.Sum()));
    }

    public void Publish(long appliedIndex) => Postings = _applied;

    public void Publish(long appliedIndex, in StateReceipt receipt) => _open!.Records.Add((receipt.Number, receipt.Bytes.ToArray(), Postings = _applied));

    public long Open(string directory)
    {
        _open = files[directory];
        (long number, _, _applied) = _open.Records[^1];
        Postings = _applied;
        return number;
    }

    public byte[]? ReadReceipt(long number) => _open!.Records.Find(record => record.Number == number).Receipt;

    public Action BeginSync()
    {
        (BankFiles.Content content, int count) = (_open!, _open!.Records.Count);
        return () => content.SyncedCount = count;
    }

    public IStateCapture Capture() => new Saving(Postings);

    public IStateRestore BeginRestore() => new Loading(directory: null);

    public IStateRestore BeginRestore(string directory) => new Loading(directory);

    public void Restore(IStateRestore restore, long appliedIndex)
    {
        var loaded = (Loading)restore;
        if (loaded.Directory is { } directory) _open = files[directory];
        Postings = _applied = loaded.Postings;
    }

    private sealed class Saving(ImmutableArray<int> postings) : IStateCapture
    {
        private bool _isWritten = postings.IsEmpty;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (_isWritten) return false;
            output.Write(MemoryMarshal.AsBytes(postings.AsSpan()));
            return _isWritten = true;
        }

        public void Dispose() => _isWritten = true;
    }

    private sealed class Loading(string? directory) : IStateRestore
    {
        public string? Directory => directory;

        public ImmutableArray<int> Postings { get; private set; } = [];

        public void Read(ReadOnlySpan<byte> piece) => Postings = [.. MemoryMarshal.Cast<byte, int>(piece)];

        public void Dispose() => Postings = [];
    }
}
