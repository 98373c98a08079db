using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine;

/// <summary>
/// What a state machine may know of a command's entry, and what it may do beside changing its state. It is the same on every node. Valid during
/// <see cref="IStateMachine.Apply"/> only. The date, random numbers, timers and typed events need feature level 0.4, calls and dated timers 0.5.
/// They throw below that.
/// </summary>
/// <param name="Index">Of the entry; strictly increasing, with gaps.</param>
/// <param name="Term">Of the leader that appended it.</param>
/// <param name="Time">
/// The time that had elapsed in the cluster when the leader appended it, in whole milliseconds. It never goes back or jumps, and may stand still while the
/// cluster has no leader. Use it for durations, and <see cref="UtcNow"/> for the date. A state machine must read no other clock.
/// </param>
public readonly record struct ApplyContext(long Index, long Term = 1, TimeSpan Time = default)
{
    /// <summary>The cluster's feature level when the entry was written.</summary>
    public FeatureLevel Level { get; init; }

    /// <summary>
    /// The version of this state machine under which the entry was written; 0: none was declared yet. Code that changes what a command does keeps the old way
    /// for older versions. See docs/guides/releases.md.
    /// </summary>
    public int Version { get; init; }

    /// <summary>The user who has sent the command. Null: logins are off, or the command is a timer's or the embedding application's.</summary>
    public string? Caller { get; init; }

#pragma warning disable RS0030 // The date comes from the log, and no clock is read.
    /// <summary>The date of the entry, on which the voters' clocks agreed. It steps when those are set, also backwards, so no timer depends on it.</summary>
    /// <exception cref="InvalidOperationException">The entry has no date.</exception>
    public DateTimeOffset UtcNow
    {
        get => DateMs != 0 ? DateTimeOffset.FromUnixTimeMilliseconds(DateMs) : throw (IsBelow(FeatureLevel.Fourth) ? Needs(FeatureLevel.Fourth, nameof(UtcNow)) : LacksDate(nameof(UtcNow)));
        init => DateMs = value.ToUnixTimeMilliseconds();
    }
#pragma warning restore RS0030

    /// <summary><see cref="UtcNow"/> in milliseconds since 1970; 0: the entry has no date.</summary>
    internal long DateMs { get; init; }

    /// <summary>The <see cref="HistoryId.Branch"/> that the entry belongs to; 0 below feature level 0.4.</summary>
    internal ulong History { get; init; }

    /// <summary>
    /// Names the log that the entry is in: its history, and its term. A backup of a stopped node may hold entries that were never committed, while the cluster
    /// has written others in their place, in the same history but a later term.
    /// </summary>
    internal ulong Origin => History + ((ulong)(Term - 1) * 0x9E37_79B9_7F4A_7C15);

    /// <summary>A caller has sent the command, and is told if it throws.</summary>
    internal bool HasSender { get; init; }

    /// <summary>Null: events go nowhere.</summary>
    internal EventBuffer? Events { get; init; }

    /// <summary>Null: the context was not made by the engine.</summary>
    internal CommandScope? Scope { get; init; }

    /// <summary>Tells this node's watchers something, once the command's effect can be read. These events are not stored; typed ones are.</summary>
    /// <param name="data">Copied.</param>
    public void Emit(ReadOnlySpan<byte> data) => Events?.Add(new StateMachineEvent(Index, data.ToArray()));

    /// <summary>The same with a text, as UTF-8.</summary>
    public void Emit(string text) => Events?.Add(new StateMachineEvent(Index, Encoding.UTF8.GetBytes(text)));

    /// <summary>Stores an event with the state, for readers in any process and for the host's handlers.</summary>
    /// <param name="happened">At most 256 KiB as JSON.</param>
    public void Emit<TEvent>(TEvent happened)
        where TEvent : IEvent
    {
        ArgumentNullException.ThrowIfNull(happened);
        ScopeFor(nameof(Emit)).Emit(this, happened);
    }

    /// <summary>Sets a timer, which applies a command once after a delay of <see cref="Time"/>. It is never early, and outlives failovers, restarts and restores.</summary>
    /// <param name="key">Replaces the timer that has this key. At most 1,024 bytes.</param>
    /// <param name="delay">Zero or less: as soon as possible. <see cref="TimeSpan.MaxValue"/>: never. A caller's command is refused <see cref="Timeout.InfiniteTimeSpan"/>.</param>
    /// <param name="command">One of this state machine's. At most 256 KiB as JSON.</param>
    public void Schedule(string key, TimeSpan delay, object command)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(command);
        ScopeFor(nameof(Schedule)).Schedule(this, key, delay, command);
    }

#pragma warning disable RS0030 // The date is an argument, and no clock is read.
    /// <summary>Sets a timer, which applies a command once when <see cref="UtcNow"/> has reached a date, however long the cluster was away before.</summary>
    /// <param name="key">Replaces the timer that has this key, dated or not. At most 1,024 bytes.</param>
    /// <param name="date">In the past: as soon as possible. <see cref="DateTimeOffset.MaxValue"/>: never.</param>
    /// <param name="command">One of this state machine's. At most 256 KiB as JSON.</param>
    public void ScheduleAt(string key, DateTimeOffset date, object command)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(command);
        CommandScope scope = ScopeFor(nameof(ScheduleAt), FeatureLevel.Fifth);
        if (DateMs == 0) throw LacksDate(nameof(UtcNow));
        scope.ScheduleAt(this, key, date.ToUnixTimeMilliseconds() + (date.UtcTicks % TimeSpan.TicksPerMillisecond > 0 ? 1 : 0), command);
    }
#pragma warning restore RS0030

    /// <summary>
    /// Asks the outside world. The host's handler makes the request until it has an outcome, and the service gets that once, through failovers and restarts. See
    /// docs/guides/calls.md.
    /// </summary>
    /// <param name="key">
    /// The other system recognises a repeat by it. Take it from the caller's command, and never from a counter, <see cref="Index"/> or <see cref="NewGuid"/>, which
    /// a restore changes. At most 1,024 bytes.
    /// </param>
    /// <param name="request">Of a type that the service has added with <c>AddCall</c>. At most 256 KiB as JSON.</param>
    /// <exception cref="InvalidOperationException">A call with this key is pending.</exception>
    public void Call<TAnswer>(string key, ICall<TAnswer> request)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(request);
        ScopeFor(nameof(Call), FeatureLevel.Fifth).Call(this, key, request);
    }

    /// <summary>Whether a call with this key has been made, and the service has not taken its result yet.</summary>
    public bool IsCallPending(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return ScopeFor(nameof(IsCallPending)).Data.HasCall(key);
    }

    /// <summary>Cancels a timer, also one that has failed and is kept for a retry. False: none with this key is pending.</summary>
    public bool CancelTimer(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return ScopeFor(nameof(CancelTimer)).Cancel(this, key);
    }

    /// <summary>A new id, the same on every node. It is unique, but no secret: whoever sees one id may be able to compute others.</summary>
    public Guid NewGuid()
    {
        ref DeterministicRandom random = ref ScopeFor(nameof(NewGuid)).RandomOf(this);
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, random.NextUInt64());
        BinaryPrimitives.WriteUInt64BigEndian(bytes[8..], random.NextUInt64());

        // The bits of version 4 and of its variant (RFC 9562).
        bytes[6] = (byte)((bytes[6] & 0x0F) | 0x40);
        bytes[8] = (byte)((bytes[8] & 0x3F) | 0x80);
        return new Guid(bytes, bigEndian: true);
    }

    /// <summary>A random number from 0 to below <paramref name="exclusiveMax"/>, the same on every node. It is not fit for secrets.</summary>
    public int NextRandom(int exclusiveMax)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(exclusiveMax);
        return (int)ScopeFor(nameof(NextRandom)).RandomOf(this).Next(exclusiveMax);
    }

    /// <summary>A random number from 0 to below 1, the same on every node. It is not fit for secrets.</summary>
    public double NextRandom() => ScopeFor(nameof(NextRandom)).RandomOf(this).NextDouble();

    /// <summary>A context that a test has made by hand has no level.</summary>
    private bool IsBelow(FeatureLevel level) => Level < level && Level != FeatureLevel.None;

    private CommandScope ScopeFor(string member) => ScopeFor(member, FeatureLevel.Fourth);

    private CommandScope ScopeFor(string member, FeatureLevel level) => IsBelow(level) ? throw Needs(level, member) : Scope
        ?? throw new InvalidOperationException($"{member} works only in a context that the engine has made. Test it with ServiceTest, MachineSimulation or EmbeddedTestCluster.");

    private InvalidOperationException Needs(FeatureLevel level, string member) =>
        new($"{member} needs feature level {level}, and entry {Index} was written at {Level}. Update every node, then say `dengine upgrade` (UpgradeAsync).");

    private InvalidOperationException LacksDate(string member) =>
        new($"{member} is not known, because entry {Index} has no date. A RawNode needs RawNodeOptions.WallClock for one, and a test sets {member} in its context.");

    /// <summary>The compiler's own would read <see cref="UtcNow"/>, which may throw.</summary>
    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append(CultureInfo.InvariantCulture, $"Index = {Index}, Term = {Term}, Time = {Time}, Level = {Level}, Version = {Version}");
        if (DateMs != 0) builder.Append(CultureInfo.InvariantCulture, $", UtcNow = {UtcNow:O}");
        if (Caller is not null) builder.Append(CultureInfo.InvariantCulture, $", Caller = {Caller}");
        return true;
    }
}
