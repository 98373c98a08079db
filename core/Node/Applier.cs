using System.Buffers;
using System.Buffers.Binary;
using DEngine.Core.Divergence;
using DEngine.Core.Members;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Core.StateMachine.Times;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine;

/// <summary>
/// Applies committed entries in order, exactly once each. An entry goes first to the session table, which decides whether it is executed, and then to the state
/// machine. Use it only on the event loop. Entries are applied in batches: any number of <see cref="Apply"/> calls followed by one <see cref="Publish"/>.
/// Clients get their responses after the batch is published, so that a client that has its reply can read what its command wrote.
/// </summary>
internal sealed class Applier
{
    /// <summary>
    /// The branch ID of a log that was migrated from release 0.1.0-preview. A branch ID distinguishes the log before an accepted data loss from the log after
    /// it. No cluster generates this value, because a random branch ID is at most 2^63.
    /// </summary>
    internal const ulong MigratedBranch = ulong.MaxValue;

    private readonly IStateMachine _stateMachine;
    private readonly StateMachineSet? _machines;
    private readonly IStore? _store;
    private readonly SessionOptions _sessionOptions;
    private SessionTable _sessions;
    private readonly ArrayBufferWriter<byte> _reply = new(256);
    private readonly AppliedDigests _digests;

    /// <summary>Creates an applier at the beginning of the log, for an empty state machine.</summary>
    /// <exception cref="ArgumentOutOfRangeException">An option is out of its range.</exception>
    public Applier(IStateMachine stateMachine, SessionOptions sessionOptions)
        : this(stateMachine, sessionOptions, AppliedDigests.DefaultSpacing)
    {
    }

    internal Applier(IStateMachine stateMachine, SessionOptions sessionOptions, int digestSpacing)
    {
        ArgumentNullException.ThrowIfNull(stateMachine);
        ArgumentNullException.ThrowIfNull(sessionOptions);
        _stateMachine = stateMachine;
        _machines = (stateMachine as IMachineSetHolder)?.Set;
        _store = IStoreHolder.StoreIn(stateMachine);
        (HasStore, Access) = (_store is not null, new AccessControl(_store));
        _sessionOptions = sessionOptions;
        _sessions = new SessionTable(sessionOptions);
        _digests = new AppliedDigests(digestSpacing);
    }

    /// <summary>The position of the newest applied entry, whether or not it is published. It is the origin before the first entry.</summary>
    public LogPosition Applied { get; private set; }

    /// <summary>The cluster time as of the newest applied entry. It is the only clock that the state may depend on, and it never goes backward (L1).</summary>
    public TimeSpan Time { get; private set; }

    /// <summary>The date that the applied entries have recorded (L5), or null if they have recorded none.</summary>
    internal RecordedDate? Date { get; private set; }

    /// <summary>The date of the newest applied entry, in milliseconds since 1970, or 0 if it has none.</summary>
    internal long DateMs => Date?.DateMsAt(Time) ?? 0;

    /// <summary>Identifies the newest applied entry among the entries of all histories.</summary>
    internal AppliedEntry AppliedEntry => new(Applied, Time, Branch);

    /// <summary>The cluster's feature level as of the newest entry applied.</summary>
    internal FeatureLevel Level { get; private set; }

    internal AccessControl Access { get; }

    internal TimelineRecorder Times { get; } = new();

    /// <summary>The lineages of the applied entries. Any thread may read them, and they are set before a state that needs them is published.</summary>
    internal RevisionJumps Jumps { get; private set; } = RevisionJumps.None;

    internal bool HasStore { get; }

    /// <inheritdoc cref="StoreEngine.IsReleased"/>
    internal bool IsStoreReleased => _store is { Engine.IsReleased: true };

    /// <summary>The index of the newest applied entry, whether or not it is published. It is 0 before the first entry.</summary>
    public long AppliedIndex => Applied.Index;

    /// <summary>
    /// The running digest of everything applied so far (S2). It is a hash chain over each entry's position, kind, payload, status and reply, and the state
    /// machine's own digest after the entry. Replicas that have applied up to the same index have the same digest. Once two digests differ, they differ
    /// forever.
    /// </summary>
    public ulong Digest => _digests.Newest;

    /// <summary>Gets the digest as of an index. Returns false if the index is too old, or precedes the snapshot that this node started from.</summary>
    public bool TryGetDigest(long index, out ulong digest) => _digests.TryGet(index, out digest);

    /// <summary>
    /// Whether an entry or a snapshot has arrived without its data, as it does on a witness. The state then does not correspond to <see cref="Applied"/> (W1).
    /// </summary>
    public bool LacksData { get; private set; }

    /// <summary>The number of open sessions, which is at most <see cref="SessionOptions.SessionsMax"/>.</summary>
    public int SessionCount => _sessions.Count;

    /// <summary>Applies the next committed entry.</summary>
    /// <param name="entry">The entry. Its index must directly follow <see cref="AppliedIndex"/>. Any other index violates an invariant.</param>
    /// <param name="reply">
    /// The reply for the client. For <see cref="ApplyStatus.Applied"/> and <see cref="ApplyStatus.Duplicate"/>, it is the state machine's reply. For a new
    /// session, it is the 8 bytes of the session's ID (<see cref="SessionReply.TryReadSessionId"/>). If the command is rejected because its session is gone, it
    /// is the index before which the session was last used (<see cref="SessionReply.TryReadLastUseBefore"/>). If the command is rejected because its caller is
    /// not authenticated, it is that error. Otherwise it is empty. The applier owns the buffer, which is valid until its next call.
    /// </param>
    public ApplyStatus Apply(in Entry entry, out ReadOnlySpan<byte> reply)
    {
        Invariant.Holds(entry.Index == AppliedIndex + 1, "entries are applied in order, without gaps, each once (X3)", entry.Index, AppliedIndex);
        Applied = entry.Position;
        if (entry.Stamp.Time > Time) Time = entry.Stamp.Time;
        long expectedMs = DateMs;
        if (RecordedDate.FromEntry(entry) is { } date) Date = date;
        if (entry.Stamp.Level > Level) OnFirstOfLevel(entry);
        _reply.ResetWrittenCount();
        ApplyStatus status = Execute(entry, out reply);
        if (Date is not null && _store is not null && !LacksData) Times.OnApplied(entry.Index, _store.Engine.Header.Revision, expectedMs, DateMs);
        _digests.Add(IsMigratedEntry ? 0 : Chain(entry, status, IsComparedSeparately(entry) ? default : reply));
        return status;
    }

    /// <summary>Returns whether a command's session has already applied its sequence number, so that another entry with that number changes nothing.</summary>
    internal bool HasApplied(scoped in SessionEnvelope envelope) => _sessions.Find(envelope.SessionId)?.Replies is { } replies
        && (envelope.Sequence < replies.AcknowledgedBelow || (replies.Fits(envelope.Sequence) && replies.TryGet(envelope.Sequence, out _, out _)));

    /// <summary>Returns the reason why this node could not apply a command if it were committed, or null if it could.</summary>
    internal Rejection? RejectionOf(in UnwrappedCommand command)
    {
        if (command.Envelope.Closes) return null;
        if (_machines is not null) return _machines.RejectionOf(command.Classified);
        return _stateMachine.CanApply(command.Marked) ? null : Rejection.Unreadable;
    }

    /// <summary>
    /// Whether the current entry was migrated from an earlier release. Migrated entries have no time. Nodes migrate from snapshots at different indexes, and
    /// cannot compute the same chain over those entries, so the chain begins with the first entry that has a time. The chain covers the state's digest, so an
    /// earlier difference is still detected.
    /// </summary>
    private bool IsMigratedEntry => Time == TimeSpan.Zero && _sessions.Branch == MigratedBranch;

    /// <summary>
    /// Whether commands are subject to access control. That requires a store, because without one, any bytes may be an application's command.
    /// </summary>
    private bool HasAccessControl => HasStore && Rules.HasAccessControl;

    private EntryRules Rules => EntryRules.Of(Level);

    private ulong Branch => Rules.HasLineage ? _sessions.Branch : 0;

    private ApplyContext Context => new(Applied.Index, Applied.Term, Time) { Level = Level, DateMs = DateMs, History = Branch };

    /// <summary>
    /// Returns whether an entry's reply is excluded from the node's digest. From feature level 0.2, each named state machine is compared separately, so that
    /// its fault stops nothing else (U5).
    /// </summary>
    private bool IsComparedSeparately(in Entry entry)
    {
        if (!Rules.IsolatesStateMachines || entry.Kind != EntryKind.Command || entry.Payload.Length <= SessionEnvelope.HeaderSize) return false;
        ReadOnlySpan<byte> command = entry.Payload.Span[SessionEnvelope.HeaderSize..];
        return NamePrefix.IsIn(command) || (Rules.HasServices && ServiceCommand.TryFind(command, out _));
    }

    private void OnFirstOfLevel(in Entry entry)
    {
        OnLevel(entry.Stamp.Level);
        if (Rules.HasStoreHistory) IStoreHolder.StoreIn(_stateMachine)?.Engine.OnSecondLevel(entry.Index);
    }

    private void OnLevel(FeatureLevel level)
    {
        Access.Level = Level = level;
        _machines?.OnLevel(level);
    }

    private ApplyStatus Execute(in Entry entry, out ReadOnlySpan<byte> reply)
    {
        reply = default;
        LacksData |= entry.Kind == EntryKind.Omitted;
        if (LacksData) return ApplyStatus.Applied;
        switch (entry.Kind)
        {
            case EntryKind.Noop:
                return ApplyStatus.Applied;
            case EntryKind.Membership:
                if (MembershipFormat.TryRead(entry.Payload.Span) is not { } membership) return ApplyStatus.Applied;
                _sessions.OnBranch(membership.History.Branch);
                if (Rules.RevisionsJump) Jumps = Jumps.After(entry.Index, membership.History.Branch);
                _machines?.OnMembers(membership, entry.Index);
                return ApplyStatus.Applied;
            case EntryKind.Command:
                _machines?.Payload = entry.Payload;
                return ApplyCommand(entry.Index, entry.Payload.Span, out reply);
            case EntryKind.RegisterSession:
                ReadOnlySpan<byte> owner = entry.Payload.Span;
                reply = WriteNumber(_sessions.Register(entry.Position, Access.State.FindUserByLoginId(CallerMark.Take(ref owner).LoginId)?.LoginId ?? 0));
                return ApplyStatus.Applied;
            default:
                Invariant.Broken($"entry {entry.Position} has an unknown kind ({entry.Kind})");
                return default;
        }
    }

    /// <summary>Ends a batch of entries, and makes everything applied so far visible to readers.</summary>
    public void Publish()
    {
        Access.Publish();
        Times.Publish(Date);
        _stateMachine.Publish(AppliedIndex);
    }

    /// <summary>
    /// Captures everything that has been applied, for a snapshot (K1). Call it immediately after <see cref="Publish"/>. It costs a few bytes for each session,
    /// and nothing for the replies that the sessions remember.
    /// </summary>
    /// <param name="membership">The membership in effect at the applied index, or null if the snapshot does not record one.</param>
    /// <param name="level">The cluster's feature level, which is used if there is no membership.</param>
    public SnapshotCapture Capture(Membership? membership = null, FeatureLevel level = default) => CaptureFor(new CapturePurpose.Backup(), membership, level);

    /// <summary>Does the same as <see cref="Capture"/>, and passes the purpose of the capture to the state machine.</summary>
    internal SnapshotCapture CaptureFor(CapturePurpose purpose, Membership? membership = null, FeatureLevel level = default) =>
        LacksData ? SnapshotCapture.WithoutData(Applied, membership) :
        new(Applied, membership, _sessions.Capture(), ICapturesForPurpose.Capture(_stateMachine, purpose), _digests.Newest, _stateMachine.StateDigest, Time)
        {
            Purpose = purpose,
            Level = membership?.Level ?? level,
            DateMs = DateMs,
            Timeline = Times.Current,
            Jumps = Jumps.ToBytes(),
            Access = AccessSection.Write(Access.State, _sessions),
        };

    /// <summary>Begins building the state in a snapshot, separately from the state that is in use. Thread-safe.</summary>
    public SnapshotRestore BeginRestore() => new(new SessionTable(_sessionOptions), _stateMachine.BeginRestore());

    /// <summary>Begins building only the store from a snapshot, for <see cref="RestoreStore"/>. Thread-safe.</summary>
    internal SnapshotRestore BeginStoreRestore() => new(new SessionTable(_sessionOptions), new StoreOnlyRestore(_store!.BeginRestore()));

    /// <summary>Reloads the contents of a released store from the node's own snapshot at <see cref="Applied"/>.</summary>
    internal void RestoreStore(SnapshotRestore restore)
    {
        ulong released = _store!.Newest.Digest;
        Invariant.Holds(restore.StateDigest == released, "a reloaded store is the one that was released (S1)", restore.StateDigest, released);
        _store.Restore(((StoreOnlyRestore)restore.State).Store, AppliedIndex);
    }

    /// <summary>Replaces everything applied so far with the state that was built from a snapshot, and publishes it.</summary>
    /// <param name="restore">The completed restore. The applier takes ownership of it.</param>
    /// <param name="last">The position of the last entry that the snapshot includes. It must not precede the applied index (K3).</param>
    /// <exception cref="InvalidDataException">The snapshot has no digest, because it is incomplete or an earlier version wrote it.</exception>
    public void Restore(SnapshotRestore restore, LogPosition last)
    {
        ArgumentNullException.ThrowIfNull(restore);
        Invariant.Holds(last.Index >= AppliedIndex, "a snapshot never lowers the applied index (K3)", last, Applied);
        SnapshotDigest digest = restore.Digest;
        _sessions = restore.Sessions;
        Jumps = restore.Jumps;
        Access.State = restore.Access;
        Access.Publish();
        Date = RecordedDate.Of(digest.DateMs, digest.Time);
        Times.Restore(restore.Timeline);
        Times.Publish(Date);
        _stateMachine.Restore(restore.State, last.Index);
        OnLevel(restore.Membership?.Level ?? restore.BackupLevel);
        if (restore.Membership is { } membership) _machines?.OnMembers(membership, last.Index);
        Applied = last;
        LacksData = restore.LacksData;
        Time = digest.Time;
        _digests.Restart(last.Index, digest.Applied);
    }

    /// <summary>
    /// Computes a digest of all replicated state: the applied index, the sessions and the state machine. It is equal on replicas that have applied the same
    /// entries (S1). It traverses the whole state.
    /// </summary>
    public ulong ComputeDigest()
    {
        var hash = default(StateHash);
        hash.Add((ulong)AppliedIndex);
        hash.Add(_sessions.ComputeDigest());
        hash.Add(_stateMachine.ComputeDigest() + Access.State.Digest);
        if (Times.Current is { } timeline) hash.Add(timeline.ToBytes().Span);
        if (Jumps.Offset != 0) hash.Add(Jumps.ToBytes());
        return hash.Value();
    }

    /// <summary>Validates the structure of the session table. It traverses the whole table, and is meant for tests and the simulator.</summary>
    internal void Validate() => _sessions.Validate();

    private ReadOnlySpan<byte> WriteNumber(ulong number)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(_reply.GetSpan(sizeof(ulong)), number);
        _reply.Advance(sizeof(ulong));
        return _reply.WrittenSpan;
    }

    private ulong Chain(in Entry entry, ApplyStatus status, ReadOnlySpan<byte> reply)
    {
        var hash = default(StateHash);
        hash.Add(_digests.Newest);
        hash.Add((ulong)entry.Position.Term);
        hash.Add((ulong)entry.Index);
        hash.Add((ulong)Time.Ticks);
        hash.Add(((ulong)entry.Kind << 8) | (ulong)status);
        hash.Add(entry.Payload.Span);
        hash.Add(reply);
        hash.Add(_stateMachine.StateDigest + Access.State.DigestAt(Level));
        return hash.Value();
    }

    private ApplyStatus ApplyCommand(long index, ReadOnlySpan<byte> payload, out ReadOnlySpan<byte> reply)
    {
        reply = default;
        if (!SessionEnvelope.TryRead(payload, out SessionEnvelope envelope)) return ApplyStatus.Malformed;
        ReadOnlySpan<byte> command = envelope.Command;
        CallerMark caller = HasAccessControl ? CallerMark.Take(ref command) : default;
        if (envelope.SessionId == 0)
        {
            Run(caller, command);
            reply = _reply.WrittenSpan;
            return ApplyStatus.Applied;
        }

        if (BelongsToAnotherUser(envelope.SessionId, caller))
        {
            // A caller mark is the prefix that identifies a command's user. Every copy of a command that has one is rejected in the same way. A command
            // without a mark may have been applied before authentication was enabled.
            reply = WriteNumber(caller.Kind == CallerKind.Anonymous ? (ulong)index : 0);
            return ApplyStatus.SessionExpired;
        }

        if (Access.IsUnchecked(caller, command) && _sessions.Find(envelope.SessionId) is { } named)
            return RespondToUnauthenticated(named.Replies, envelope, out reply);
        if (envelope.Sequence == SessionEnvelope.ClosingSequence && command.IsEmpty)
        {
            _sessions.Close(envelope.SessionId);
            return ApplyStatus.Applied;
        }

        // Each attempt of a native client gets a new caller mark, so the fingerprint excludes it. A node marks its own command only once, and only a retry with
        // that same mark gets the reply.
        var fingerprint = CommandFingerprint.Of(caller.Kind == CallerKind.SessionOwner ? command : envelope.Command);
        ApplyStatus status = _sessions.Admit(index, in envelope, fingerprint, out Session? session, out ReadOnlySpan<byte> remembered);
        if (status == ApplyStatus.SessionExpired)
        {
            reply = WriteNumber((ulong)(_sessions.LeastRecentUse ?? index));
            return status;
        }

        if (status != ApplyStatus.Applied)
        {
            reply = remembered;
            return status;
        }

        Run(caller, command);
        session!.OwnReplies().Remember(envelope.Sequence, fingerprint, _reply.WrittenSpan);
        reply = _reply.WrittenSpan;
        return ApplyStatus.Applied;
    }

    /// <summary>
    /// Returns whether a session belongs to a user other than the caller. Session IDs can be guessed, so a user's session and its replies must appear not to
    /// exist to any other caller.
    /// </summary>
    private bool BelongsToAnotherUser(ulong id, CallerMark caller) => caller.Kind switch
    {
        CallerKind.SessionOwner => _sessions.Find(id) is { } session && session.Owner != caller.LoginId,
        CallerKind.Anonymous => Access.State.IsEnabled && _sessions.Find(id) is { Owner: not 0 },
        _ => false,
    };

    /// <summary>
    /// Responds to a command whose caller has not been authenticated. Anyone may have sent it, so it changes nothing in the session that it names. Its
    /// rejection is therefore not remembered, and applies only to this attempt. A retry of a command from before authentication was enabled gets its original
    /// reply.
    /// </summary>
    private ApplyStatus RespondToUnauthenticated(RememberedReplies replies, scoped in SessionEnvelope envelope, out ReadOnlySpan<byte> reply)
    {
        bool mayBeRepeat = envelope.Sequence >= replies.AcknowledgedBelow && replies.Fits(envelope.Sequence);
        if (mayBeRepeat && replies.TryGet(envelope.Sequence, out CommandFingerprint first, out reply) && first == CommandFingerprint.Of(envelope.Command))
            return ApplyStatus.Duplicate;
        AccessCheckResult.Unauthenticated.ToReply(Applied.Index).Write(_reply);
        reply = _reply.WrittenSpan;
        return ApplyStatus.Malformed;
    }

    private void Run(CallerMark caller, ReadOnlySpan<byte> command)
    {
        if (HasAccessControl && Access.TryReply(Applied.Index, caller, command, _reply)) return;
        bool hasCaller = caller.LoginId != 0 && (StoreCommand.IsGrant(command) || ServiceCommand.TryFind(command, out _));
        _stateMachine.Apply(hasCaller ? Context with { Caller = Access.State.FindUserByLoginId(caller.LoginId)?.Name } : Context, command, _reply);
    }
}
