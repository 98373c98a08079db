using System.Buffers;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Identity;
using DEngine.StateMachines;
using DEngine.Tests.Durable;

namespace DEngine.Hosting.Tests.Machines.Durable;

/// <summary>Drives one durable replica without a node, so that each test decides the order of events.</summary>
public sealed class DurableReplicaTests : IDisposable
{
    /// <summary>A state that is prepared for a peer is kept in a temporary file, and not in memory, when it has this many bytes.</summary>
    private const int StateBytes = 5 << 20;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-durable-");
    private readonly StateMachineSet _set;
    private readonly Replica _replica;

    public DurableReplicaTests()
    {
        NamedStateMachine code = new NamedStateMachine(TallyCluster.Name, new FileTally()).WithDirectories(ListDirectories());
        _set = new StateMachineSet(null, code);
        _set.OnLevel(FeatureLevel.Second);
        _replica = _set.Find(TallyCluster.Name)!;
        _replica.Record.IsUsed = true;
        _replica.Record.Code = _set.LocalMachines[TallyCluster.Name];
        RestoreIntoNewDirectory(sizeof(long));
    }

    private FileTally Tally => (FileTally)_replica.Code!.Machine;

    public void Dispose()
    {
        _set.Dispose();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public void Space_for_one_copy_of_the_state_is_enough_to_repair_a_peer()
    {
        RestoreIntoNewDirectory(StateBytes);
        _replica.Code!.Bytes = StateBytes;
        _set.Images = new ImageSpace(new NearlyFullDisk());
        _replica.RenewOffer();
        using MachineJob job = _replica.BeginJob(default)!;
        job.Finish();
        _replica.OnJobDone(job);

        CopiedImage offer = _replica.Offer!;
        Assert.True(offer.HasFile);
        Assert.Equal(StateOf(StateBytes), offer.ReadPiece(offer.Count - 1));
    }

    [Fact]
    public void A_failed_sync_is_remembered_after_a_restart_and_its_directory_is_deleted_once_it_is_replaced()
    {
        Tally.SyncFailure = new IOException("The device has failed.");
        FailCheckpoint(BeginCheckpoint());
        Assert.False(_replica.IsRunning);
        Assert.NotNull(Assert.Single(ListDirectories().List()).Corruption);

        RestoreIntoNewDirectory(sizeof(long));
        using MachineJob? deletion = _replica.Code!.Durable!.Directories.BeginDeletion();
        deletion?.Finish();
        Assert.Null(Assert.Single(ListDirectories().List()).Corruption);
    }

    [Fact]
    public void A_failed_sync_of_the_previous_directory_does_not_halt_the_replica()
    {
        Tally.SyncFailure = new IOException("The device has failed.");
        IStateCapture checkpoint = BeginCheckpoint();
        RestoreIntoNewDirectory(sizeof(long));
        FailCheckpoint(checkpoint);
        Assert.True(_replica.IsRunning);
    }

    [Fact]
    public void A_sync_that_keeps_finding_the_disk_full_halts_the_replica_so_that_the_node_can_write_a_checkpoint()
    {
        for (int attempt = 0; attempt < 3; attempt++)
        {
            Assert.True(_replica.IsRunning);
            Tally.SyncFailure = new DiskFullException("The disk is full.");
            FailCheckpoint(BeginCheckpoint());
        }

        Assert.True(_replica.MayRetry);
    }

    [Fact]
    public void A_replica_that_halts_during_every_checkpoint_does_not_accumulate_directories()
    {
        for (int halt = 0; halt < 4; halt++)
        {
            using (var checkpoint = new MachineJob.Read(BeginCheckpoint())) checkpoint.Finish();
            Tally.HealthCheckFailure = new StorageDamagedException("A page is corrupted.");
            _replica.CheckFiles(default);
            _replica.OnSaveEnded(isSaved: true);

            _replica.Rebuild();
            using MachineJob build = _replica.BeginJob(default)!;
            build.Finish();
            _replica.OnJobDone(build);
            _replica.CatchUp();
            Assert.True(_replica.IsRunning);
            using MachineJob? deletion = _replica.Code!.Durable!.Directories.BeginDeletion();
            deletion?.Finish();
        }

        // One directory is open, and the last checkpoint references the other.
        Assert.Equal(2, ListDirectories().List().Count);
    }

    [Fact]
    public void The_files_still_open_from_the_older_checkpoint_in_case_the_newer_one_is_corrupted()
    {
        DurableState files = _replica.Code!.Durable!;
        StateReference older = SaveAndPublish();
        SaveAndPublish();
        files.Open(older, isAdopted: false);
        Assert.True(files.Replay!.IsAhead);

        StateReference SaveAndPublish()
        {
            StateReference saved = files.Reference(bytes: 0);
            files.OnSaved(saved, isReferenced: true);
            files.Record(default, replies: 0, reply: []);
            files.TryPublish(appliedIndex: 0);
            return saved;
        }
    }

    [Fact]
    public void A_reset_deletes_only_what_the_engine_has_created()
    {
        string other = Path.Combine(_directory.FullName, "other");
        Directory.CreateDirectory(other);
        _ = new MachineDirectories(other, TallyCluster.Name).Create();
        DirectoryInfo foreign = Directory.CreateDirectory(Path.Combine(other, "machines", "inventory"));
        MachineDirectories.DeleteAll(other);
        Assert.Equal(foreign.FullName, Assert.Single(Directory.GetFileSystemEntries(foreign.Parent!.FullName)));
    }

    private MachineDirectories ListDirectories() => new(_directory.FullName, TallyCluster.Name);

    private IStateCapture BeginCheckpoint() => _replica.Capture(new CapturePurpose.Checkpoint());

    private void FailCheckpoint(IStateCapture checkpoint)
    {
        using (checkpoint)
        {
            var output = new ArrayBufferWriter<byte>();
            Assert.True(checkpoint.WriteNext(output));
            Assert.Throws<CaptureFailedException>(() => checkpoint.WriteNext(output));
        }

        _replica.OnSaveEnded(isSaved: false);
    }

    private static byte[] StateOf(int bytes) => [1, .. new byte[bytes - 1]];

    private void RestoreIntoNewDirectory(int bytes)
    {
        IStateRestore restore = _replica.Code!.BeginRestore();
        restore.Read(StateOf(bytes));
        _replica.Code.Restore(restore, appliedIndex: 0);
    }

    /// <summary>Has space for one and a half copies of the state.</summary>
    private sealed class NearlyFullDisk : IImageFiles, IPieceFile
    {
        private readonly List<byte[]> _pieces = [];

        public ISnapshotPieces? FindSnapshot(long index) => null;

        public IPieceFile CreateScratch(long expectedBytes) => expectedBytes <= StateBytes * 3 / 2 ? this : throw new DiskFullException("The disk is full.");

        public void Append(ReadOnlySpan<byte> piece)
        {
            if (_pieces.Sum(written => written.Length) + piece.Length > StateBytes * 3 / 2) throw new DiskFullException("The disk is full.");
            _pieces.Add(piece.ToArray());
        }

        public byte[] Read(int number) => _pieces[number];

        public void Delete()
        {
        }
    }
}
