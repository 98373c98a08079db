using System.Buffers;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Tests.Durable;

/// <summary>The mistakes that a <see cref="FileTally"/> can be configured to make.</summary>
public enum TallyMistake
{
    None,
    StoresReceiptLater,
    StoresCommandsEarly,
    CommitsItsMigration,
    CapturesReceipts,
    KeepsUnpublishedChanges,
    KeepsOnlyNewestReceipt,
}

/// <summary>
/// A durable state machine for tests, which counts words. A command is a word, and the reply is its count. Each batch is one checksummed record
/// in an append-only file. The record has the changed counts and the receipt, which is the engine's record of what the batch applied.
/// </summary>
internal sealed class FileTally(int version = 1) : IDurableStateMachine, IDisposable
{
    public const string FileName = "tally.log";

    /// <summary>The command that throws on every node.</summary>
    public const string Poison = "poison";

    /// <summary>The command that throws a plain <see cref="IOException"/> on every node.</summary>
    public const string IoPoison = "io-poison";

    private const int HashBytes = SHA256.HashSizeInBytes;

    private static readonly ImmutableSortedDictionary<string, long> Empty = ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal);

    private readonly SortedDictionary<long, byte[]> _receipts = [];
    private readonly List<SafeFileHandle> _files = [];
    private ImmutableSortedDictionary<string, long> _applied = Empty, _stored = Empty;
    private volatile ImmutableSortedDictionary<string, long> _published = Empty;
    private SafeFileHandle? _file;
    private StateReceipt? _lateReceipt;
    private int _commands, _restores;

    public int Version => version;

    public int FirstDurableVersion { get; init; } = 1;

    public long SizeInBytes { get; private set; }

    public TallyMistake Mistake { get; init; }

    /// <summary>Thrown by every write while it is set.</summary>
    public Func<IOException>? WriteFailure { get; set; }

    /// <summary>Thrown by <see cref="CheckHealth"/> until the state is replaced.</summary>
    public IOException? HealthCheckFailure { get; set; }

    /// <summary>Thrown by the next sync.</summary>
    public IOException? SyncFailure { get; set; }

    /// <summary>Makes every restore into a directory fail, so that no peer can repair this instance.</summary>
    public bool RejectsRestores { get; set; }

    /// <summary>A word that this instance counts twice after it has replied.</summary>
    public string? Miscounted { get; set; }

    /// <summary>How often this instance has been asked to apply a command.</summary>
    public int Commands => Volatile.Read(ref _commands);

    public int Restores => Volatile.Read(ref _restores);

    /// <summary>The published counts, such as "a=2 b=1".</summary>
    public string Counts => string.Join(' ', _published.Select(count => $"{count.Key}={count.Value}"));

    /// <summary>Gives the initial state one word.</summary>
    public FileTally StartingWith(string word)
    {
        _published = _applied = Empty.Add(word, 1);
        return this;
    }

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        Interlocked.Increment(ref _commands);
        string word = Encoding.Latin1.GetString(command);
        Add(word);
        if (word == Poison) throw new EndOfStreamException("The tally cannot read this word.");
        if (word == IoPoison) throw new IOException("The tally cannot store this word.");
        reply.Write(BitConverter.GetBytes(_applied[word]));
        if (word == Miscounted) Add(word);
        if (Mistake == TallyMistake.StoresCommandsEarly) Append(_applied, receipt: default);
    }

    public void OnVersionRaised(int previousVersion, in ApplyContext context)
    {
        Add("upgrades");
        if (Mistake == TallyMistake.CommitsItsMigration) Append(_applied, receipt: default);
    }

    public void Publish(long appliedIndex) => _published = _applied;

    public void Publish(long appliedIndex, in StateReceipt receipt)
    {
        StateReceipt stored = receipt;
        if (Mistake == TallyMistake.StoresReceiptLater) (stored, _lateReceipt) = (_lateReceipt ?? default, receipt with { Bytes = receipt.Bytes.ToArray() });
        Append(_applied, stored);
        _published = _applied;
    }

    public Action BeginSync()
    {
        if (_lateReceipt is { } late) Append(_stored, late);
        (SafeFileHandle file, IOException? failure) = (_file!, SyncFailure);
        SyncFailure = null;
        return failure is null ? () => RandomAccess.FlushToDisk(file) : () => throw failure;
    }

    public void CheckHealth()
    {
        if (HealthCheckFailure is { } failure) throw failure;
    }

    public long Open(string directory)
    {
        string path = Path.Combine(directory, FileName);
        if (!File.Exists(path)) throw new StorageDamagedException($"{path} is missing.");
        Use(path);
        byte[] bytes = new byte[RandomAccess.GetLength(_file!)];
        RandomAccess.Read(_file!, bytes, 0);
        for (ReadOnlySpan<byte> rest = bytes; rest.Length >= sizeof(int); rest = bytes.AsSpan((int)SizeInBytes))
        {
            // A record that is cut short was being written during a crash.
            int length = BitConverter.ToInt32(rest);
            if (length < 0 || length > rest.Length - sizeof(int) - HashBytes) break;
            ReadOnlySpan<byte> record = rest.Slice(sizeof(int), length);
            if (!rest[(sizeof(int) + length)..].StartsWith(SHA256.HashData(record))) throw new StorageDamagedException($"{path} is corrupted.");
            Load(record.ToArray());
            SizeInBytes += sizeof(int) + length + HashBytes;
        }

        RandomAccess.SetLength(_file!, SizeInBytes);
        if (Mistake != TallyMistake.KeepsUnpublishedChanges || _applied.IsEmpty) _applied = _stored;
        _published = _stored;
        return _receipts.Keys.LastOrDefault();
    }

    public byte[]? ReadReceipt(long number) => _receipts.GetValueOrDefault(number);

    public IStateCapture Capture() => new Saving(Mistake == TallyMistake.CapturesReceipts ? _published.SetItem("#receipts", _receipts.Count) : _published);

    public IStateRestore BeginRestore() => new Loading(directory: null);

    public IStateRestore BeginRestore(string directory) => RejectsRestores ? throw new IOException("The tally rejects restores.") : new Loading(directory);

    public void Restore(IStateRestore restore, long appliedIndex)
    {
        var loaded = (Loading)restore;
        if (loaded.Directory is { } directory) Use(Path.Combine(directory, FileName));
        _published = _applied = loaded.Counts.ToImmutable();
        Interlocked.Increment(ref _restores);
    }

    /// <summary>Earlier files stay open until now, because a sync may still use one.</summary>
    public void Dispose() => _files.ForEach(file => file.Dispose());

    private void Add(string word) => _applied = _applied.SetItem(word, _applied.GetValueOrDefault(word) + 1);

    private void Use(string path)
    {
        _files.Add(_file = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete));
        (_stored, SizeInBytes, _lateReceipt, HealthCheckFailure) = (Empty, 0, null, null);
        _receipts.Clear();
    }

    private void Append(ImmutableSortedDictionary<string, long> counts, in StateReceipt receipt)
    {
        if (_file is null) return;
        if (WriteFailure is { } failure) throw failure();
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        writer.Write(receipt.Number);
        writer.Write(Mistake == TallyMistake.KeepsOnlyNewestReceipt ? receipt.Number : receipt.DeleteBefore);
        writer.Write(receipt.Bytes.Length);
        writer.Write(receipt.Bytes.Span);
        foreach ((string word, long count) in counts.Where(count => _stored.GetValueOrDefault(count.Key) != count.Value))
        {
            writer.Write(word);
            writer.Write(count);
        }

        byte[] record = stream.ToArray();
        byte[] framed = [.. BitConverter.GetBytes(record.Length), .. record, .. SHA256.HashData(record)];
        RandomAccess.Write(_file, framed, SizeInBytes);
        SizeInBytes += framed.Length;
        Load(record);
    }

    private void Load(byte[] record)
    {
        using var reader = new BinaryReader(new MemoryStream(record));
        (long number, long deleteBefore, byte[] receipt) = (reader.ReadInt64(), reader.ReadInt64(), reader.ReadBytes(reader.ReadInt32()));
        if (number > 0) _receipts[number] = receipt;
        foreach (long old in _receipts.Keys.TakeWhile(kept => kept < deleteBefore).ToArray()) _receipts.Remove(old);
        while (reader.BaseStream.Position < record.Length) _stored = _stored.SetItem(reader.ReadString(), reader.ReadInt64());
    }

    private sealed class Saving(ImmutableSortedDictionary<string, long> counts) : IStateCapture
    {
        private readonly IEnumerator<KeyValuePair<string, long>> _rest = counts.AsEnumerable().GetEnumerator();

        public bool WriteNext(IBufferWriter<byte> output)
        {
            if (!_rest.MoveNext()) return false;
            output.Write([.. BitConverter.GetBytes(_rest.Current.Value), .. Encoding.Latin1.GetBytes(_rest.Current.Key)]);
            return true;
        }

        public void Dispose() => _rest.Dispose();
    }

    private sealed class Loading(string? directory) : IStateRestore
    {
        public string? Directory => directory;

        public ImmutableSortedDictionary<string, long>.Builder Counts { get; } = Empty.ToBuilder();

        public void Read(ReadOnlySpan<byte> piece) => Counts[Encoding.Latin1.GetString(piece[sizeof(long)..])] = BitConverter.ToInt64(piece);

        public void Dispose() => Counts.Clear();
    }
}
