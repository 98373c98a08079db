using System.Buffers;
using System.Buffers.Binary;
using System.ComponentModel;
using DEngine.Core.Divergence;
using DEngine.Core.Members;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Access;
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
/// Applies committed entries, in order, each once: to the session table, which decides, and to the state machine. Loop thread only. A run is any number of
/// <see cref="Apply"/> calls and one <see cref="Publish"/>; clients are answered after it, so that a client that has its reply can read the effect.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Applier
{
    /// <summary>The branch of a history that was migrated from release 0.1.0-preview. No cluster draws it: a drawn branch is at most 2^63.</summary>
    internal const ulong MigratedBranch = ulong.MaxValue;

    private readonly IStateMachine _stateMachine;
    private readonly StateMachineSet? _machines;
    private readonly IStore? _store;
    private readonly SessionOptions _sessionOptions;
    private SessionTable _sessions;
    private readonly ArrayBufferWriter<byte> _reply = new(256);
    private readonly AppliedDigests _digests;

    /// <summary>An applier at the beginning of the log, over an empty state machine.</summary>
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

    /// <summary>Position of the newest entry applied, published or not; the origin before the first.</summary>
    public LogPosition Applied { get; private set; }

    /// <summary>The cluster's time as of the newest entry applied: the one clock that the state may depend on. It never goes back (L1).</summary>
    public TimeSpan Time { get; private set; }

    /// <summary>What the applied entries have recorded of the date (L5); null: nothing.</summary>
    internal RecordedDate? Date { get; private set; }

    /// <summary>The date of the newest entry applied, in milliseconds since 1970; 0: it has none.</summary>
    internal long DateMs => Date?.DateMsAt(Time) ?? 0;

    /// <summary>The cluster's feature level as of the newest entry applied.</summary>
    internal FeatureLevel Level { get; private set; }

    internal AccessControl Access { get; }

    internal TimelineKeeper Times { get; } = new();

    internal bool HasStore { get; }

    /// <inheritdoc cref="StoreEngine.IsReleased"/>
    internal bool IsStoreReleased => _store is { Engine.IsReleased: true };

    /// <summary>Index of the newest entry applied, published or not; 0 before the first.</summary>
    public long AppliedIndex => Applied.Index;

    /// <summary>
    /// Running digest of everything applied so far (S2): a chain over each entry's position, kind and payload, what became of it, the reply, and the state
    /// machine's own digest after it. Replicas that have applied as far have the same; once two differ, they differ for ever.
    /// </summary>
    public ulong Digest => _digests.Newest;

    /// <summary>The digest as it was at an index; false when that is too long ago, or was before the snapshot that this node began with.</summary>
    public bool TryGetDigest(long index, out ulong digest) => _digests.TryGet(index, out digest);

    /// <summary>An entry or a snapshot has come without its data, as to a witness: the state is not that of <see cref="Applied"/> (W1).</summary>
    public bool LacksData { get; private set; }

    /// <summary>How many sessions are open; at most <see cref="SessionOptions.SessionsMax"/>.</summary>
    public int SessionCount => _sessions.Count;

    /// <summary>Applies the next committed entry.</summary>
    /// <param name="entry">Its index follows <see cref="AppliedIndex"/>; anything else breaks an invariant.</param>
    /// <param name="reply">
    /// For the client: the state machine's reply (<see cref="ApplyStatus.Applied"/> and <see cref="ApplyStatus.Duplicate"/>), the 8 bytes of a new session's
    /// identity (<see cref="SessionReply.TryReadSessionId"/>), of a refusal because the session is gone the index before which it was last used
    /// (<see cref="SessionReply.TryReadLastUseBefore"/>), else empty. The applier's own; valid until its next call.
    /// </param>
    public ApplyStatus Apply(in Entry entry, out ReadOnlySpan<byte> reply)
    {
        Invariant.Holds(entry.Index == AppliedIndex + 1, "entries are applied in order, without gaps, each once (X3)", entry.Index, AppliedIndex);
        Applied = entry.Position;
        if (entry.Stamp.Time > Time) Time = entry.Stamp.Time;
        long expectedMs = DateMs;
        if (RecordedDate.In(entry) is { } date) Date = date;
        if (entry.Stamp.Level > Level) OnFirstOfLevel(entry);
        _reply.ResetWrittenCount();
        ApplyStatus status = Execute(entry, out reply);
        if (Date is not null && _store is not null && !LacksData) Times.OnApplied(entry.Index, _store.Engine.Header.Revision, expectedMs, DateMs);
        _digests.Add(IsMigratedEntry ? 0 : Chain(entry, status, IsComparedApart(entry) ? default : reply));
        return status;
    }

    /// <summary>Whether the session of a command has applied its number, so that another entry with it changes nothing.</summary>
    internal bool HasApplied(scoped in SessionEnvelope envelope) => _sessions.Find(envelope.SessionId)?.Replies is { } replies
        && (envelope.Sequence < replies.AcknowledgedBelow || (replies.Fits(envelope.Sequence) && replies.TryGet(envelope.Sequence, out _, out _)));

    /// <summary>Why this node could not apply a command, if it were committed; null: it could.</summary>
    internal Refusal? RefusalOf(in UnwrappedCommand command)
    {
        if (command.Envelope.Closes) return null;
        if (_machines is not null) return _machines.RefusalOf(command.Classified);
        return _stateMachine.CanApply(command.Marked) ? null : Refusal.Unreadable;
    }

    /// <summary>
    /// Migrated entries have no time. Nodes migrate from snapshots at different indexes and cannot compute one chain over them, so the chain begins with the
    /// first entry that has a time. It covers the state's digest, so a difference from before is still found.
    /// </summary>
    private bool IsMigratedEntry => Time == TimeSpan.Zero && _sessions.Branch == MigratedBranch;

    /// <summary>Without a store, any bytes may be a command of the application's.</summary>
    private bool HasAccessControl => HasStore && Level >= FeatureLevel.Second;

    private ApplyContext Context =>
        new(Applied.Index, Applied.Term, Time) { Level = Level, DateMs = DateMs, History = Level >= FeatureLevel.Fourth ? _sessions.Branch : 0 };

    /// <summary>From feature level 0.2 on each named state machine has a comparison of its own, so that its fault stops nothing else (U5).</summary>
    private bool IsComparedApart(in Entry entry)
    {
        if (Level < FeatureLevel.Second || entry.Kind != EntryKind.Command || entry.Payload.Length <= SessionEnvelope.HeaderSize) return false;
        ReadOnlySpan<byte> command = entry.Payload.Span[SessionEnvelope.HeaderSize..];
        return NamePrefix.IsIn(command) || (Level >= FeatureLevel.Fourth && ServiceCommand.TryFind(command, out _));
    }

    private void OnFirstOfLevel(in Entry entry)
    {
        OnLevel(entry.Stamp.Level);
        if (Level >= FeatureLevel.Second) IStoreHolder.StoreIn(_stateMachine)?.Engine.OnSecondLevel(entry.Index);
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
                _machines?.OnMembers(membership);
                return ApplyStatus.Applied;
            case EntryKind.Command:
                _machines?.Payload = entry.Payload;
                return ApplyCommand(entry.Index, entry.Payload.Span, out reply);
            case EntryKind.RegisterSession:
                ReadOnlySpan<byte> owner = entry.Payload.Span;
                reply = WriteNumber(_sessions.Register(entry.Position, Access.State.FindLogin(CallerMark.Take(ref owner).Login)?.Login ?? 0));
                return ApplyStatus.Applied;
            default:
                Invariant.Broken($"entry {entry.Position} is of no known kind ({entry.Kind})");
                return default;
        }
    }

    /// <summary>Ends a run: readers may see everything applied so far.</summary>
    public void Publish()
    {
        Access.Publish();
        Times.Publish(Date);
        _stateMachine.Publish(AppliedIndex);
    }

    /// <summary>
    /// Holds everything applied still, for a snapshot (K1). Call it right after <see cref="Publish"/>. Costs a few bytes for each session, and nothing for what
    /// they remember.
    /// </summary>
    /// <param name="membership">In effect where this is; null: the snapshot does not say.</param>
    /// <param name="level">The cluster's feature level, where the membership does not say it.</param>
    public SnapshotCapture Capture(Membership? membership = null, FeatureLevel level = default) => CaptureFor(new CapturePurpose.Backup(), membership, level);

    /// <summary>Does what <see cref="Capture"/> does, and tells the state machine the purpose.</summary>
    internal SnapshotCapture CaptureFor(CapturePurpose purpose, Membership? membership = null, FeatureLevel level = default) =>
        LacksData ? SnapshotCapture.WithoutData(Applied, membership) :
        new(Applied, membership, _sessions.Capture(), ICapturesForPurpose.Capture(_stateMachine, purpose), _digests.Newest, _stateMachine.StateDigest, Time)
        {
            Purpose = purpose,
            Level = membership?.Level ?? level,
            DateMs = DateMs,
            Timeline = Times.Current,
            Access = AccessSection.Write(Access.State, _sessions),
        };

    /// <summary>Begins to build what a snapshot holds, aside from what is in use. Any thread.</summary>
    public SnapshotRestore BeginRestore() => new(new SessionTable(_sessionOptions), _stateMachine.BeginRestore());

    /// <summary>Begins to build only the store from a snapshot, for <see cref="RestoreStore"/>. Any thread.</summary>
    internal SnapshotRestore BeginStoreRestore() => new(new SessionTable(_sessionOptions), new StoreOnlyRestore(_store!.BeginRestore()));

    /// <summary>Gives a released store its contents back, from the node's own snapshot at <see cref="Applied"/>.</summary>
    internal void RestoreStore(SnapshotRestore restore)
    {
        ulong released = _store!.Newest.Digest;
        Invariant.Holds(restore.StateDigest == released, "a reloaded store is the one that was released (S1)", restore.StateDigest, released);
        _store.Restore(((StoreOnlyRestore)restore.State).Store, AppliedIndex);
    }

    /// <summary>Puts what was built from a snapshot in the place of everything applied so far, and publishes it.</summary>
    /// <param name="restore">Whole; the applier's from here on.</param>
    /// <param name="last">Position of the last entry whose effect is in it; not before what has been applied (K3).</param>
    /// <exception cref="InvalidDataException">The snapshot has no digest: it is not whole, or an earlier version wrote it.</exception>
    public void Restore(SnapshotRestore restore, LogPosition last)
    {
        ArgumentNullException.ThrowIfNull(restore);
        Invariant.Holds(last.Index >= AppliedIndex, "a snapshot never takes the state back (K3)", last, Applied);
        SnapshotDigest digest = restore.Digest;
        _sessions = restore.Sessions;
        Access.State = restore.Access;
        Access.Publish();
        Date = RecordedDate.Of(digest.DateMs, digest.Time);
        Times.Restore(restore.Timeline);
        Times.Publish(Date);
        _stateMachine.Restore(restore.State, last.Index);
        OnLevel(restore.Membership?.Level ?? restore.BackupLevel);
        if (restore.Membership is { } membership) _machines?.OnMembers(membership);
        Applied = last;
        LacksData = restore.LacksData;
        Time = digest.Time;
        _digests.Restart(last.Index, digest.Applied);
    }

    /// <summary>
    /// Digest of everything replicated: applied index, sessions, state machine. Equal on replicas that have applied the same entries (S1). Walks everything.
    /// </summary>
    public ulong ComputeDigest()
    {
        var hash = default(StateHash);
        hash.Add((ulong)AppliedIndex);
        hash.Add(_sessions.ComputeDigest());
        hash.Add(_stateMachine.ComputeDigest() + Access.State.Digest);
        if (Times.Current is { } timeline) hash.Add(timeline.ToBytes().Span);
        return hash.Value();
    }

    /// <summary>Checks the structure of the session table. For tests and the simulator: walks everything.</summary>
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

        if (IsOfAnother(envelope.SessionId, caller))
        {
            // Every copy of a marked command is refused alike. One without a mark may have been applied before authentication was on.
            reply = WriteNumber(caller.Kind == CallerKind.Anonymous ? (ulong)index : 0);
            return ApplyStatus.SessionExpired;
        }

        if (Access.IsUnchecked(caller, command) && _sessions.Find(envelope.SessionId) is { } named) return AnswerUnchecked(named.Replies, envelope, out reply);
        if (envelope.Sequence == SessionEnvelope.ClosingSequence && command.IsEmpty)
        {
            _sessions.Close(envelope.SessionId);
            return ApplyStatus.Applied;
        }

        // Each attempt of a native client is marked anew. A node marks its own command once, and only that mark gets the reply again.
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

    /// <summary>Ids of sessions can be guessed. To any other caller, a user's session and the replies in it do not exist.</summary>
    private bool IsOfAnother(ulong id, CallerMark caller) => caller.Kind switch
    {
        CallerKind.SessionOwner => _sessions.Find(id) is { } session && session.Owner != caller.Login,
        CallerKind.Anonymous => Access.State.IsEnabled && _sessions.Find(id) is { Owner: not 0 },
        _ => false,
    };

    /// <summary>
    /// Anyone may have sent the command, so it changes nothing in the session that it names. Its refusal is therefore not remembered, and speaks of this attempt
    /// only. A repeat from before authentication was on gets its reply.
    /// </summary>
    private ApplyStatus AnswerUnchecked(RememberedReplies replies, scoped in SessionEnvelope envelope, out ReadOnlySpan<byte> reply)
    {
        bool mayBeRepeat = envelope.Sequence >= replies.AcknowledgedBelow && replies.Fits(envelope.Sequence);
        if (mayBeRepeat && replies.TryGet(envelope.Sequence, out CommandFingerprint first, out reply) && first == CommandFingerprint.Of(envelope.Command))
            return ApplyStatus.Duplicate;
        AccessVerdict.Unauthenticated.ToReply(Applied.Index).Write(_reply);
        reply = _reply.WrittenSpan;
        return ApplyStatus.Malformed;
    }

    private void Run(CallerMark caller, ReadOnlySpan<byte> command)
    {
        if (HasAccessControl && Access.TryAnswer(Applied.Index, caller, command, _reply)) return;
        bool hasCaller = caller.Login != 0 && (StoreCommand.IsGrant(command) || ServiceCommand.TryFind(command, out _));
        _stateMachine.Apply(hasCaller ? Context with { Caller = Access.State.FindLogin(caller.Login)?.Name } : Context, command, _reply);
    }
}
