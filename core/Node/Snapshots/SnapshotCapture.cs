using System.Buffers;
using DEngine.Core.Members;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Core.StateMachine.Times;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>
/// All replicated state as of one applied entry, which stays unchanged while the node continues. The event loop creates the capture, and one other thread
/// writes it out piece by piece.
/// </summary>
internal sealed class SnapshotCapture : ISnapshotCapture
{
    private readonly SessionTableCapture? _sessions;
    private readonly IStateCapture? _state;
    private readonly ArrayBufferWriter<byte> _piece = new();
    private readonly ulong _applied;
    private readonly ulong _stateDigest;
    private readonly TimeSpan _time;
    private StateHash _sessionsHash;
    private int _accessWritten;
    private ReadOnlyMemory<byte>? _times;
    private int _timesWritten;
    private int _jumpsWritten;
    private bool _hasEnded;
    private bool _isOmittedMarkerDue;
    private Membership? _membership;

    internal SnapshotCapture(
        LogPosition last, Membership? membership, SessionTableCapture? sessions, IStateCapture? state, ulong applied, ulong stateDigest, TimeSpan time)
    {
        Last = last;
        _membership = membership is { IsInitial: false } ? membership : null;
        _sessions = sessions;
        _state = state;
        _isOmittedMarkerDue = state is null;
        _applied = applied;
        _stateDigest = stateDigest;
        _time = time;
    }

    public FeatureLevel Level { get; init; }

    public LogPosition Last { get; }

    public CapturePurpose? Purpose { get; init; }

    /// <inheritdoc cref="SnapshotDigest.DateMs"/>
    internal long DateMs { get; init; }

    /// <summary>See <see cref="AccessSection"/>.</summary>
    internal ReadOnlyMemory<byte> Access { get; init; }

    /// <summary>The times of the store's revisions, or null if there is no store or no date.</summary>
    internal Timeline? Timeline { get; init; }

    /// <summary>See <see cref="SnapshotSection.RevisionJumps"/>.</summary>
    internal ReadOnlyMemory<byte> Jumps { get; init; }

    /// <summary>
    /// See <see cref="SnapshotSection.ArchivedMembers"/>. It is null if the capture is not for an archive, or the section has already been written.
    /// </summary>
    internal Membership? ArchivedMembers { private get; set; }

    /// <summary>
    /// See <see cref="SnapshotSection.Origin"/>. It is <see cref="HistoryId.None"/> if the section is not needed, or has already been written.
    /// </summary>
    internal HistoryId Origin { private get; set; }

    /// <summary>Creates the capture that a witness keeps in place of a full snapshot.</summary>
    internal static SnapshotCapture WithoutData(LogPosition last, Membership? membership) =>
        new(last, membership, null, null, 0, 0, TimeSpan.Zero) { Level = membership?.Level ?? default };

    public bool WriteNext(IBufferWriter<byte> output, out SnapshotSection section)
    {
        ArgumentNullException.ThrowIfNull(output);
        section = SnapshotSection.Membership;
        if (_membership is { } membership)
        {
            output.Write(MembershipFormat.Write(membership));
            _membership = null;
            return true;
        }

        section = SnapshotSection.ArchivedMembers;
        if (ArchivedMembers is { } archived)
        {
            output.Write(MembershipFormat.Write(archived));
            ArchivedMembers = null;
            return true;
        }

        section = SnapshotSection.Origin;
        if (!Origin.IsNone)
        {
            output.Write(SnapshotOrigin.Write(Origin));
            Origin = HistoryId.None;
            return true;
        }

        section = SnapshotSection.Omitted;
        if (_isOmittedMarkerDue)
        {
            _isOmittedMarkerDue = false;
            return true;
        }

        section = SnapshotSection.Sessions;
        if (WriteSessions(output)) return true;
        section = SnapshotSection.Access;
        if (WritePiece(output, Access, ref _accessWritten)) return true;
        section = SnapshotSection.Times;
        if (Timeline is not null && WritePiece(output, _times ??= Timeline.ToBytes(), ref _timesWritten)) return true;
        section = SnapshotSection.RevisionJumps;
        if (WritePiece(output, Jumps, ref _jumpsWritten)) return true;
        section = SnapshotSection.State;
        if (_state is not null && _state.WriteNext(output)) return true;
        if (_hasEnded) return false;
        section = SnapshotSection.Digest;
        new SnapshotDigest(_applied, _stateDigest, _sessionsHash.Value(), _time) { DateMs = DateMs }.Write(output);
        _hasEnded = true;
        return true;
    }

    public bool ReadAhead() => _state is IReadsAhead ahead && ahead.ReadAhead();

    /// <summary>Releases the captured state.</summary>
    public void Dispose() => _state?.Dispose();

    /// <summary>
    /// Writes the next piece of a section, in pieces that are short enough for a reader to repair. The digest of the sessions also covers these pieces.
    /// </summary>
    private bool WritePiece(IBufferWriter<byte> output, ReadOnlyMemory<byte> whole, ref int written)
    {
        ReadOnlySpan<byte> piece = whole.Span.Slice(written, Math.Min(AccessSection.PieceBytes, whole.Length - written));
        if (piece.IsEmpty) return false;
        written += piece.Length;
        _sessionsHash.Add(piece);
        output.Write(piece);
        return true;
    }

    private bool WriteSessions(IBufferWriter<byte> output)
    {
        _piece.ResetWrittenCount();
        if (_sessions is null || !_sessions.WriteNext(_piece)) return false;
        _sessionsHash.Add(_piece.WrittenSpan);
        output.Write(_piece.WrittenSpan);
        return true;
    }
}
