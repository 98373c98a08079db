using System.Buffers.Binary;
using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Identity;

namespace DEngine.Testing;

/// <summary>Pairs a log storage with a model of its expected content. Every write goes to both, and they are compared when the storage is opened.</summary>
internal sealed class StorageUnderTest(LogStorageFixture fixture) : IDisposable
{
    private readonly List<Entry> _expected = [];
    private readonly PersistBatch _batch = new();
    private ILogStorage? _storage;
    private HardState _hardState;
    private long _ticket;
    private long _firstNeeded;

    /// <summary>The entries that the storage returned when it was last opened.</summary>
    public List<Entry> Found { get; } = [];

    public LogRecovery Recovery { get; private set; }

    public ILogStorage Storage => _storage ?? throw new InvalidOperationException("The case has not opened its storage.");

    public PersistBatch Batch => _batch;

    /// <summary>Opens the storage without comparing it with the model.</summary>
    public void OpenOnly()
    {
        _storage = fixture.Create();
        Found.Clear();
        Recovery = _storage.Open(Found.Add);
    }

    /// <summary>Opens the storage, and compares it with everything written so far.</summary>
    public void Open()
    {
        OpenOnly();
        ExpectEverything();
    }

    /// <summary>
    /// Opens the storage as the log of a data directory, and compares it with the model. Returns false if the fixture cannot pass a directory's identity to the
    /// storage.
    /// </summary>
    public bool TryOpenIn(DirectoryLife incarnation)
    {
        Close();
        _storage = fixture.CreateIn(incarnation);
        if (_storage is null) return false;
        Found.Clear();
        Recovery = _storage.Open(Found.Add);
        ExpectEverything();
        return true;
    }

    public void Close()
    {
        _storage?.Dispose();
        _storage = null;
    }

    public void Reopen()
    {
        Close();
        Open();
    }

    /// <summary>Simulates a crash, and opens the storage without comparing it with the model.</summary>
    public void CrashAndOpen()
    {
        ILogStorage? old = _storage;
        fixture.Crash();
        old?.Dispose();
        OpenOnly();
    }

    /// <summary>Simulates a crash, opens the storage, and compares it with everything written so far, all of which must have been synced.</summary>
    public void CrashAndCompare()
    {
        CrashAndOpen();
        ExpectEverything();
    }

    /// <summary>Writes what has been put into <see cref="Batch"/>.</summary>
    public void Write()
    {
        _batch.Ticket = ++_ticket;
        if (_batch.HardState is { } hardState) _hardState = hardState;
        if (_batch.DropBefore is { } first) _firstNeeded = Math.Max(_firstNeeded, first);
        if (_batch.TruncateFrom is { } from) _expected.RemoveAll(entry => entry.Index >= from);
        foreach (Entry entry in _batch.Entries) _expected.Add(entry);
        Storage.Write(_batch);
        _batch.Reset();
    }

    public void Sync() => Storage.Sync();

    /// <summary>Drops a prefix, in a batch of its own.</summary>
    public void DropBefore(long index)
    {
        _batch.DropBefore = index;
        Write();
    }

    /// <summary>Appends <paramref name="count"/> entries of a term, in one batch.</summary>
    public void Append(long term, int count, int payloadBytes = 20)
    {
        long next = Math.Max(_expected.Count > 0 ? _expected[^1].Index + 1 : 1, _firstNeeded);
        if (_batch.TruncateFrom is { } from) next = Math.Min(next, from);
        for (int i = 0; i < count; i++) _batch.Add(MakeEntry(term, next + i, payloadBytes));
        Write();
    }

    public static Entry MakeEntry(long term, long index, int payloadBytes = 20)
    {
        byte[] payload = new byte[payloadBytes];
        for (int i = 0; i < payload.Length; i++) payload[i] = (byte)((index * 31) + (term * 17) + i);
        if (payloadBytes >= 16)
        {
            BinaryPrimitives.WriteInt64LittleEndian(payload, index);
            BinaryPrimitives.WriteInt64LittleEndian(payload.AsSpan(8), term);
        }
        var stamp = new EntryStamp(TimeSpan.FromMilliseconds(index * 3), FeatureLevel.Newest);
        return new Entry(new LogPosition(term, index), EntryKind.Command, payload, stamp);
    }

    /// <summary>Compares the recovered content with everything written so far. Entries that were dropped may be present or not.</summary>
    private void ExpectEverything()
    {
        int missing = 0;
        long firstFound = Found.Count > 0 ? Found[0].Index : long.MaxValue;
        while (missing < _expected.Count && _expected[missing].Index < Math.Min(_firstNeeded, firstFound)) missing++;
        _expected.RemoveRange(0, missing);
        Expect(_hardState, _expected);
    }

    /// <summary>Compares the recovered content with the given hard state and entries.</summary>
    public void Expect(HardState hardState, IReadOnlyList<Entry> entries)
    {
        if (Recovery.HardState != hardState)
            throw new ConformanceException($"Expected the hard state (term and vote) {hardState}; found {Recovery.HardState}.");
        LogPosition last = entries.Count > 0 ? entries[^1].Position : LogPosition.Origin;
        if (Recovery.LastPosition != last)
            throw new ConformanceException($"Expected the log's last position {last}; found {Recovery.LastPosition}.");
        if (Difference(entries, Found) is { } difference) throw new ConformanceException(difference);
    }

    /// <summary>Returns a description of the first difference between two logs, or null if they are equal.</summary>
    public static string? Difference(IReadOnlyList<Entry> expected, IReadOnlyList<Entry> found)
    {
        for (int i = 0; i < Math.Min(expected.Count, found.Count); i++)
        {
            if (!Same(expected[i], found[i])) return Difference(expected[i], found[i]);
        }
        return expected.Count == found.Count ? null : $"Expected {expected.Count} entries; found {found.Count}.";
    }

    public static bool Same(in Entry left, in Entry right) =>
        left.Position == right.Position && left.Kind == right.Kind && left.Stamp == right.Stamp && left.Payload.Span.SequenceEqual(right.Payload.Span);

    public void Dispose() => Close();

    private static string Difference(in Entry written, in Entry found)
    {
        if (written.Position != found.Position)
            return $"Open returned the entry at {found.Position} where the entry at {written.Position} was expected.";
        string entry = $"Open returned the entry at index {written.Index} with a different";
        if (written.Kind != found.Kind) return $"{entry} Kind: {written.Kind} was written, and {found.Kind} was read.";
        if (written.Stamp != found.Stamp)
            return $"{entry} Stamp: ({written.Stamp}) was written, and ({found.Stamp}) was read. Store all 64 bits of Entry.Stamp.Value.";
        return $"{entry} Payload: {written.Payload.Length} bytes were written, {found.Payload.Length} were read, and they first differ at byte "
            + $"{written.Payload.Span.CommonPrefixLength(found.Payload.Span)}. Store the whole payload, and give each entry its own buffer.";
    }
}
