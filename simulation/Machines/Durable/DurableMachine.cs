using System.Buffers;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Simulation.Machines.Durable;

/// <summary>
/// Keeps the state of a <see cref="CustomMachine"/> on a <see cref="MachineDisk"/>. Each publish appends one record with the state and a receipt, which
/// is the engine's numbered record of what was applied. The checksum of a record continues that of the previous one, so the file ends at the first write
/// that a power loss has dropped or torn.
/// </summary>
/// <param name="inner">An empty state machine that declares a version.</param>
/// <param name="disk">The node's disk for durable state machines.</param>
/// <param name="firstDurableVersion">See <see cref="IDurableStateMachine.FirstDurableVersion"/>.</param>
internal sealed class DurableMachine(CustomMachine inner, MachineDisk disk, int firstDurableVersion) : IDurableStateMachine
{
    /// <summary>The prefix of the message of every injected failure.</summary>
    public const string Injected = "Injected failure:";

    private const int HeaderBytes = sizeof(int) + sizeof(uint);

    private readonly IVersionedStateMachine _code = (IVersionedStateMachine)inner;
    private readonly Dictionary<long, byte[]> _receipts = [];
    private string? _directory;
    private uint _checksum;
    private long _deletedBefore = 1;
    private long _newestReceipt;
    private int _writesToFailure;
    private Func<IOException>? _failure;

    public CustomMachine Inner => inner;

    public int Version => _code.Version;

    public ulong StateDigest => _code.StateDigest;

    public int FirstDurableVersion => firstDurableVersion;

    public long SizeInBytes => sizeof(ulong);

    public MachineDisk Disk => disk;

    /// <summary>The directory in use, or null before the first restore or <see cref="Open"/>.</summary>
    public string? Directory => _directory;

    /// <summary>Called after each successful <see cref="Open"/>.</summary>
    public Action? Opened { get; init; }

    /// <summary>Whether a failure is allowed now. Below feature level 0.2 it would end the process.</summary>
    public required Func<bool> MayFail { private get; init; }

    private long Length { get; set; }

    /// <summary>Makes one of the next writes or syncs fail.</summary>
    public void ArmFailure(ref DeterministicRandom random) => (_writesToFailure, _failure) = (1 + (int)random.Next(40), random.Next(3) switch
    {
        0 => static () => new DiskFullException($"{Injected} the disk is full."),
        1 => static () => new StorageDamagedException($"{Injected} a page is corrupted."),
        _ => (Func<IOException>)(static () => new IOException($"{Injected} the device has failed.")),
    });

    public void Disarm() => _failure = null;

    public bool CanApply(ReadOnlySpan<byte> command) => _code.CanApply(command);

    public int VersionOf(ReadOnlySpan<byte> command) => _code.VersionOf(command);

    public bool Shrinks(ReadOnlySpan<byte> command) => _code.Shrinks(command);

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply) => _code.Apply(context, command, reply);

    public ulong ComputeDigest() => _code.ComputeDigest();

    public IStateCapture Capture()
    {
        if (_directory is not null) disk.Saves.Add((_directory, _newestReceipt));
        return _code.Capture();
    }

    public IStateRestore BeginRestore() => _code.BeginRestore();

    public IStateRestore BeginRestore(string directory) => new DirectoryReader(directory, BeginRestore());

    public void Restore(IStateRestore restore, long appliedIndex)
    {
        var reader = (DirectoryReader)restore;
        Use(reader.Directory);
        inner.Restore(reader.State, appliedIndex);
    }

    public void Publish(long appliedIndex)
    {
        if (_directory is not null && inner.HasUnpublishedChanges) throw new InvalidOperationException("Changes were published without a receipt.");
        inner.Publish(appliedIndex);
    }

    public long Open(string directory)
    {
        Use(directory);
        if (!disk.Files.Exists(directory)) throw new StorageDamagedException($"{directory} is missing.");
        long newest = 0;
        for (ReadOnlySpan<byte> rest = disk.Files.Peek(directory); rest.Length >= HeaderBytes;)
        {
            int length = BitConverter.ToInt32(rest);
            if (length <= 0 || length > rest.Length - HeaderBytes) break;
            ReadOnlySpan<byte> record = rest.Slice(HeaderBytes, length);
            if (BitConverter.ToUInt32(rest[sizeof(int)..]) != Crc32C.Compute(record, _checksum)) break;
            newest = Fields.Read(record, Load);
            Advance(record);
            rest = rest[(HeaderBytes + length)..];
        }

        using (IDiskFile file = disk.Files.Open(directory)) file.SetLength(Length);
        if (disk.Unmatched.Contains(directory)) inner.Reset(inner.Published with { IsTainted = true });
        Opened?.Invoke();
        return newest;
    }

    public byte[]? ReadReceipt(long number) => _receipts.GetValueOrDefault(number);

    public void Publish(long appliedIndex, in StateReceipt receipt)
    {
        FailIfDue(_directory!);
        inner.Publish(appliedIndex);
        StateReceipt stored = receipt;
        byte[] record = Fields.Write([], writer =>
        {
            writer.Write(inner.Published.Sum);
            writer.Write(inner.Published.IsTainted);
            writer.Write(stored.Number);
            writer.Write(stored.DeleteBefore);
            writer.WriteBlock(stored.Bytes.Span);
        });
        using (IDiskFile file = disk.Files.Open(_directory!))
            file.Write(Length, [.. BitConverter.GetBytes(record.Length), .. BitConverter.GetBytes(Crc32C.Compute(record, _checksum)), .. record]);
        _ = Fields.Read(record, Load);
        Advance(record);
    }

    public Action BeginSync()
    {
        string directory = _directory!;
        disk.Saves.Add((directory, _newestReceipt));
        return () =>
        {
            FailIfDue(directory);
            using IDiskFile file = disk.Files.Open(directory);
            file.Sync();
        };
    }

    private void FailIfDue(string directory)
    {
        if (_failure is not { } failure || !MayFail() || --_writesToFailure != 0) return;
        disk.Failed.Add(directory);
        throw failure();
    }

    private void Use(string directory)
    {
        (_directory, _checksum, _deletedBefore, Length) = (directory, 0, 1, 0);
        _receipts.Clear();
    }

    private void Advance(ReadOnlySpan<byte> record) => (_checksum, Length) = (Crc32C.Compute(record, _checksum), Length + HeaderBytes + record.Length);

    /// <returns>The number of the record's receipt.</returns>
    private long Load(BinaryReader record)
    {
        inner.Reset(new CustomState(record.ReadUInt64(), record.ReadBoolean()));
        (long number, long deleteBefore) = (record.ReadInt64(), record.ReadInt64());
        _receipts[number] = record.ReadBlock();
        while (_deletedBefore < deleteBefore) _receipts.Remove(_deletedBefore++);
        return _newestReceipt = number;
    }

    private sealed class DirectoryReader(string directory, IStateRestore state) : IStateRestore
    {
        public string Directory => directory;

        public IStateRestore State => state;

        public ulong StateDigest => state.StateDigest;

        public void Read(ReadOnlySpan<byte> piece) => state.Read(piece);

        public void Dispose() => state.Dispose();
    }
}
