using System.Buffers;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Locks;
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
internal class DurableMachine(CustomMachine inner, MachineDisk disk, int firstDurableVersion) : IDurableStateMachine, IWriteLockObserver
{
    /// <summary>The prefix of the message of every injected failure.</summary>
    public const string Injected = "Injected failure:";

    private const int HeaderBytes = sizeof(int) + sizeof(uint);

    private readonly IVersionedStateMachine _code = (IVersionedStateMachine)inner;
    private readonly Dictionary<long, byte[]> _receipts = [];
    private string? _directory;
    private uint _checksum;
    private long _deletedBefore = 1;
    private int _writesToFailure;
    private Func<IOException>? _failure;
    private bool _failsOnlySyncs;
    private int _failuresLeft;

    public CustomMachine Inner => inner;

    public int Version => _code.Version;

    public ulong StateDigest => _code.StateDigest;

    public int FirstDurableVersion => firstDurableVersion;

    public long SizeInBytes => sizeof(ulong);

    public MachineDisk Disk => disk;

    /// <summary>The directory in use, or null before the first restore or <see cref="Open"/>.</summary>
    public string? Directory => _directory;

    /// <summary>Called after each successful <see cref="Open"/>.</summary>
    public Action? Opened { get; set; }

    /// <summary>Whether a failure is allowed now. Below feature level 0.2 it would end the process.</summary>
    public Func<bool> MayFail { private get; set; } = static () => false;

    /// <summary>Whether a sync may fail now, which costs the replica its files.</summary>
    public Func<bool> MayLoseFiles { private get; set; } = static () => false;

    protected long NewestReceipt { get; private set; }

    private long Length { get; set; }

    /// <summary>
    /// Returns the contents of a file with one record changed and all checksums valid, as a database without page checksums would read them. The record gets
    /// a receipt that is corrupted or truncated. It may get another state instead, if the state has a digest by which the engine can notice that.
    /// </summary>
    public static byte[] Falsify(byte[] file, bool hasDigest, ref DeterministicRandom random)
    {
        List<byte[]> records = [.. RecordsIn(file)];
        if (records.Count == 0) return file;
        int chosen = random.Chance(0.5) ? records.Count - 1 : (int)random.Next(records.Count);
        (ulong sum, bool isTainted, long number, long deleteBefore, byte[] receipt) = Fields.Read(records[chosen], ReadRecord);
        if (hasDigest && random.Chance(0.4)) sum++;
        else if (random.Chance(0.3) || receipt.Length == 0) receipt = receipt[..(int)random.Next(receipt.Length + 1)];
        else receipt[random.Next(receipt.Length)] ^= 1;
        records[chosen] = WriteRecord(sum, isTainted, number, deleteBefore, receipt);
        uint checksum = 0;
        return [.. records.SelectMany(record => Frame(record, checksum = Crc32C.Compute(record, checksum)))];
    }

    /// <summary>Makes one of the next writes or syncs fail, or several syncs in a row.</summary>
    public void ArmFailure(ref DeterministicRandom random)
    {
        (_writesToFailure, _failure) = (1 + (int)random.Next(40), random.Next(3) switch
        {
            0 => static () => new DiskFullException($"{Injected} the disk is full."),
            1 => static () => new StorageDamagedException($"{Injected} a page is corrupted."),
            _ => (Func<IOException>)(static () => new IOException($"{Injected} the device has failed.")),
        });
        _failsOnlySyncs = random.Chance(0.4);
        _failuresLeft = _failsOnlySyncs ? (int)random.Between(1, 6) : 1;
        if (_failsOnlySyncs) _writesToFailure = 1 + (_writesToFailure % 2);
    }

    public void Disarm() => _failure = null;

    public bool CanApply(ReadOnlySpan<byte> command) => _code.CanApply(command);

    public int VersionOf(ReadOnlySpan<byte> command) => _code.VersionOf(command);

    public bool Shrinks(ReadOnlySpan<byte> command) => _code.Shrinks(command);

    public void Apply(in ApplyContext context, ReadOnlySpan<byte> command, IBufferWriter<byte> reply)
    {
        OnUsed();
        _code.Apply(context, command, reply);
        OnExecuted();
    }

    public void OnVersionRaised(int previousVersion, in ApplyContext context)
    {
        OnUsed();
        _code.OnVersionRaised(previousVersion, context);
        OnExecuted();
    }

    public void OnLockPublished(LockView view) => (inner as IWriteLockObserver)?.OnLockPublished(view);

    public void OnStalled(bool isStalled) => (inner as IWriteLockObserver)?.OnStalled(isStalled);

    public void OnCommitSkipped(LockRequest commit) => (inner as IWriteLockObserver)?.OnCommitSkipped(commit);

    public ulong ComputeDigest() => _code.ComputeDigest();

    public IStateCapture Capture()
    {
        OnUsed();
        return CapturePublished();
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
        OnUsed();
        if (_directory is not null && inner.HasUnpublishedChanges) throw new InvalidOperationException("Changes were published without a receipt.");
        inner.Publish(appliedIndex);
    }

    public long Open(string directory)
    {
        Use(directory);
        if (!disk.Files.Exists(directory)) throw new StorageDamagedException($"{directory} is missing.");
        long newest = 0;
        foreach (byte[] record in RecordsIn(disk.Files.Peek(directory)))
        {
            newest = Fields.Read(record, Load);
            Advance(record);
        }

        using (IDiskFile file = disk.Files.Open(directory)) file.SetLength(Length);
        if (disk.Unmatched.Contains(directory)) inner.Reset(inner.Published with { IsTainted = true });
        Opened?.Invoke();
        return newest;
    }

    public byte[]? ReadReceipt(long number) => _receipts.GetValueOrDefault(number);

    public void Publish(long appliedIndex, in StateReceipt receipt)
    {
        OnUsed();
        if (!_failsOnlySyncs) FailIfDue(_directory!, isSync: false);
        inner.Publish(appliedIndex);
        byte[] record = WriteRecord(inner.Published.Sum, inner.Published.IsTainted, receipt.Number, receipt.DeleteBefore, receipt.Bytes.ToArray());
        using (IDiskFile file = disk.Files.Open(_directory!)) file.Write(Length, Frame(record, Crc32C.Compute(record, _checksum)));
        _ = Fields.Read(record, Load);
        Advance(record);
    }

    public Action BeginSync()
    {
        string directory = _directory!;
        disk.Saves.Add((directory, NewestReceipt));
        return () =>
        {
            FailIfDue(directory, isSync: true);
            using IDiskFile file = disk.Files.Open(directory);
            file.Sync();
        };
    }

    /// <summary>Called before the state is changed, published or captured.</summary>
    protected virtual void OnUsed()
    {
    }

    /// <summary>Called at the end of a command or a migration.</summary>
    protected virtual void OnExecuted()
    {
    }

    protected IStateCapture CapturePublished()
    {
        if (_directory is not null) disk.Saves.Add((_directory, NewestReceipt));
        return _code.Capture();
    }

    private static IEnumerable<byte[]> RecordsIn(byte[] file)
    {
        uint checksum = 0;
        for (int at = 0, length; at + HeaderBytes <= file.Length; at += HeaderBytes + length)
        {
            length = BitConverter.ToInt32(file, at);
            if (length <= 0 || length > file.Length - at - HeaderBytes) yield break;
            byte[] record = file[(at + HeaderBytes)..(at + HeaderBytes + length)];
            checksum = Crc32C.Compute(record, checksum);
            if (BitConverter.ToUInt32(file, at + sizeof(int)) != checksum) yield break;
            yield return record;
        }
    }

    private static byte[] Frame(byte[] record, uint checksum) => [.. BitConverter.GetBytes(record.Length), .. BitConverter.GetBytes(checksum), .. record];

    private static byte[] WriteRecord(ulong sum, bool isTainted, long number, long deleteBefore, byte[] receipt) => Fields.Write([], writer =>
    {
        writer.Write(sum);
        writer.Write(isTainted);
        writer.Write(number);
        writer.Write(deleteBefore);
        writer.WriteBlock(receipt);
    });

    private static (ulong Sum, bool IsTainted, long Number, long DeleteBefore, byte[] Receipt) ReadRecord(BinaryReader record) =>
        (record.ReadUInt64(), record.ReadBoolean(), record.ReadInt64(), record.ReadInt64(), record.ReadBlock());

    private void FailIfDue(string directory, bool isSync)
    {
        if (_failure is not { } failure || !MayFail() || --_writesToFailure > 0 || _failuresLeft-- <= 0) return;
        IOException error = failure();
        if (isSync && error is not DiskFullException)
        {
            if (!MayLoseFiles()) return;
            disk.HasFailedSync = true;
        }

        disk.Failed.Add(directory);
        throw error;
    }

    private void Use(string directory)
    {
        OnUsed();
        (_directory, _checksum, _deletedBefore, Length) = (directory, 0, 1, 0);
        _receipts.Clear();
    }

    private void Advance(ReadOnlySpan<byte> record) => (_checksum, Length) = (Crc32C.Compute(record, _checksum), Length + HeaderBytes + record.Length);

    /// <returns>The number of the record's receipt.</returns>
    private long Load(BinaryReader record)
    {
        (ulong sum, bool isTainted, long number, long deleteBefore, byte[] receipt) = ReadRecord(record);
        inner.Reset(new CustomState(sum, isTainted));
        _receipts[number] = receipt;
        while (_deletedBefore < deleteBefore) _receipts.Remove(_deletedBefore++);
        return NewestReceipt = number;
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

/// <summary>A <see cref="DurableMachine"/> that, like SQLite, needs space for published changes, and publishes early while the node's disk is low.</summary>
internal sealed class DeferringMachine(CustomMachine inner, MachineDisk disk, int firstDurableVersion, Func<bool> isDiskLow)
    : DurableMachine(inner, disk, firstDurableVersion), IDeferredWrites
{
    public long PendingBytes => SizeInBytes;

    public bool WantsPublish => isDiskLow();
}
