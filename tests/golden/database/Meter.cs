using System.Buffers;
using System.Text.Json;
using DEngine.Core.StateMachine;

namespace DEngine.Golden;

/// <summary>
/// A durable state machine that sums one-byte commands, each weighted by its position in its batch. It keeps the sum and the receipts in one file, which
/// it replaces atomically.
/// </summary>
/// <param name="sync">Runs in place of the flush for a checkpoint. Nothing is flushed, because no test of this state machine loses power.</param>
internal sealed class Meter(Action sync) : IDurableStateMachine
{
    private const string FileName = "meter.json";

    private Dictionary<long, byte[]> _receipts = [];
    private string? _path;
    private long _applied, _published;

    public int Version => 1;

    public int FirstDurableVersion => 1;

    public long SizeInBytes => sizeof(long);

    public long Sum => Volatile.Read(ref _published);

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        long amount = command[0] * (context.BatchPosition + 1L);
        _applied += amount;
        reply.Write(BitConverter.GetBytes(amount));
    }

    public void Publish(long appliedIndex) => Volatile.Write(ref _published, _applied);

    public void Publish(long appliedIndex, in StateReceipt receipt)
    {
        long oldest = receipt.DeleteBefore;
        _receipts[receipt.Number] = receipt.Bytes.ToArray();
        _receipts = _receipts.Where(kept => kept.Key >= oldest).ToDictionary();
        Store();
        Publish(appliedIndex);
    }

    public Action BeginSync() => sync;

    public long Open(string directory)
    {
        _path = Path.Combine(directory, FileName);
        (_applied, _receipts) = JsonSerializer.Deserialize<Stored>(File.ReadAllBytes(_path))!;
        Publish(0);
        return _receipts.Keys.DefaultIfEmpty().Max();
    }

    public byte[]? ReadReceipt(long number) => _receipts.GetValueOrDefault(number);

    public IStateCapture Capture() => new SumCapture(Sum);

    public IStateRestore BeginRestore() => new SumRestore(path: null);

    public IStateRestore BeginRestore(string directory) => new SumRestore(Path.Combine(directory, FileName));

    public void Restore(IStateRestore restore, long appliedIndex)
    {
        var restored = (SumRestore)restore;
        (_applied, _path, _receipts) = (restored.Sum, restored.FilePath, []);
        Store();
        Publish(appliedIndex);
    }

    private void Store()
    {
        if (_path is null) return;
        File.WriteAllBytes($"{_path}.new", JsonSerializer.SerializeToUtf8Bytes(new Stored(_applied, _receipts)));
        File.Move($"{_path}.new", _path, overwrite: true);
    }

    private sealed record Stored(long Sum, Dictionary<long, byte[]> Receipts);

    private sealed class SumCapture(long sum) : IStateCapture
    {
        private bool _isWritten;

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (_isWritten) return false;
            output.Write(BitConverter.GetBytes(sum));
            return _isWritten = true;
        }

        public void Dispose()
        {
        }
    }

    private sealed class SumRestore(string? path) : IStateRestore
    {
        public string? FilePath => path;

        public long Sum { get; private set; }

        public void Read(ReadOnlySpan<byte> piece) => Sum = BitConverter.ToInt64(piece);

        public void Dispose()
        {
        }
    }
}
