using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine;

/// <summary>
/// Describes the log entry that is being applied, and provides deterministic timers, events, external calls and random numbers. It is identical on every node,
/// and is valid only during <see cref="IStateMachine.Apply"/>.
/// </summary>
/// <remarks>
/// The date, random numbers, timers and typed events require feature level 0.4. External calls and timers for a date require feature level 0.5. Below the
/// required level, these members throw an exception.
/// </remarks>
/// <param name="Index">
/// The log index of the entry. The indexes that a state machine sees increase, and may have gaps. Only the commands of one batch share an index, and
/// <see cref="BatchPosition"/> tells them apart.
/// </param>
/// <param name="Term">The term of the leader that appended the entry.</param>
/// <param name="Time">
/// The elapsed cluster time when the leader appended the entry, in whole milliseconds. It never decreases or jumps, and may pause while the cluster has no
/// leader. Use it for durations, and <see cref="UtcNow"/> for the date. A state machine must not read any other clock.
/// </param>
public readonly record struct ApplyContext(long Index, long Term = 1, TimeSpan Time = default)
{
    /// <summary>Gets the cluster's feature level (the set of formats and commands that it writes) at the time the entry was written.</summary>
    public FeatureLevel Level { get; init; }

    internal EntryRules Rules => EntryRules.Of(Level);

    /// <summary>
    /// Gets the version of this state machine's code that was in effect in the cluster when the entry was written, or 0 if no version had been declared. Code
    /// that changes a command's behavior must keep the old behavior for older versions. See docs/guides/releases.md.
    /// </summary>
    public int Version { get; init; }

    /// <summary>
    /// Gets the name of the user who sent the command. Returns null if authentication is disabled, or if the command comes from a timer or from the application
    /// that embeds the node.
    /// </summary>
    public string? Caller { get; init; }

    /// <summary>
    /// Gets the zero-based position of the command in its batch (<c>IReplicated.ProposeBatchAsync</c>), or 0 if it was proposed alone. Together with
    /// <see cref="Index"/>, it identifies the command.
    /// </summary>
    public int BatchPosition { get; init; }

#pragma warning disable RS0030 // The date comes from the log, and no clock is read.
    /// <summary>
    /// Gets the date and time of the entry, as agreed by the voters' clocks. It can jump forward or backward when those clocks are adjusted. Such jumps do not
    /// affect the delays of <see cref="Schedule"/>.
    /// </summary>
    /// <exception cref="InvalidOperationException">The entry has no date.</exception>
    public DateTimeOffset UtcNow
    {
        get => DateMs != 0
            ? DateTimeOffset.FromUnixTimeMilliseconds(DateMs)
            : throw (IsBelow(FeatureLevel.Fourth) ? Needs(FeatureLevel.Fourth, nameof(UtcNow)) : LacksDate(nameof(UtcNow)));
        init => DateMs = value.ToUnixTimeMilliseconds();
    }
#pragma warning restore RS0030

    /// <summary><see cref="UtcNow"/> in milliseconds since 1970, or 0 if the entry has no date.</summary>
    internal long DateMs { get; init; }

    /// <summary>The <see cref="HistoryId.Branch"/> that the entry belongs to; 0 below feature level 0.4.</summary>
    internal ulong History { get; init; }

    /// <summary>
    /// Identifies the log that the entry is in, by its branch and its term. The term is needed because a backup of a stopped node may hold entries that were
    /// never committed, and that the cluster has replaced with others on the same branch but in a later term.
    /// </summary>
    internal ulong Origin => History + ((ulong)(Term - 1) * 0x9E37_79B9_7F4A_7C15);

    /// <summary>Whether a caller sent the command, and is notified if the command throws.</summary>
    internal bool HasSender { get; init; }

    /// <summary>The buffer for emitted events, or null if they are discarded.</summary>
    internal EventBuffer? Events { get; init; }

    /// <summary>The scope of the command, or null if the engine did not create this context.</summary>
    internal ICommandScope? Scope { get; init; }

    /// <summary>
    /// Emits an event as bytes to the callers of <c>IReplicated.WatchAsync</c> on this node. They receive it once reads on this node reflect the command.
    /// Unlike an <see cref="IEvent"/>, the event is not stored.
    /// </summary>
    /// <param name="data">The event's bytes, which are copied.</param>
    public void Emit(ReadOnlySpan<byte> data) => Events?.Add(new StateMachineEvent(Index, data.ToArray()));

    /// <summary>
    /// Emits an event as UTF-8 text to the callers of <c>IReplicated.WatchAsync</c> on this node. They receive it once reads on this node reflect the command.
    /// Unlike an <see cref="IEvent"/>, the event is not stored.
    /// </summary>
    public void Emit(string text) => Events?.Add(new StateMachineEvent(Index, Encoding.UTF8.GetBytes(text)));

    /// <summary>
    /// Emits a typed event, which is stored with the state. Readers in any process, and your <c>IEventHandler</c> implementations, can receive it.
    /// </summary>
    /// <param name="happened">The event. Its JSON must not exceed 256 KiB.</param>
    public void Emit<TEvent>(TEvent happened)
        where TEvent : IEvent
    {
        ArgumentNullException.ThrowIfNull(happened);
        ScopeFor(nameof(Emit)).Emit(this, happened);
    }

    /// <summary>
    /// Sets a timer that applies a command once, after a delay measured in <see cref="Time"/>. The timer never fires early, and survives failovers, restarts
    /// and restores.
    /// </summary>
    /// <param name="key">The timer's key, 1 to 1,024 bytes long. An existing timer with this key is replaced.</param>
    /// <param name="delay">
    /// The delay. Zero or less means as soon as possible, and <see cref="TimeSpan.MaxValue"/> means never. In a command that a caller sent,
    /// <see cref="Timeout.InfiniteTimeSpan"/> is rejected.
    /// </param>
    /// <param name="command">The command to apply, which must be one of this state machine's commands. Its JSON must not exceed 256 KiB.</param>
    public void Schedule(string key, TimeSpan delay, object command)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(command);
        ScopeFor(nameof(Schedule)).Schedule(this, key, delay, command);
    }

#pragma warning disable RS0030 // The date is an argument, and no clock is read.
    /// <summary>
    /// Sets a timer that applies a command once, when <see cref="UtcNow"/> reaches the specified date, regardless of any cluster downtime before then.
    /// </summary>
    /// <param name="key">The timer's key, 1 to 1,024 bytes long. An existing timer with this key is replaced, whether it was set for a date or a delay.</param>
    /// <param name="date">When the timer fires. A date in the past means as soon as possible, and <see cref="DateTimeOffset.MaxValue"/> means never.</param>
    /// <param name="command">The command to apply, which must be one of this state machine's commands. Its JSON must not exceed 256 KiB.</param>
    public void ScheduleAt(string key, DateTimeOffset date, object command)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(command);
        ICommandScope scope = ScopeFor(nameof(ScheduleAt), FeatureLevel.Fifth);
        if (DateMs == 0) throw LacksDate(nameof(UtcNow));
        scope.ScheduleAt(this, key, date.ToUnixTimeMilliseconds() + (date.UtcTicks % TimeSpan.TicksPerMillisecond > 0 ? 1 : 0), command);
    }
#pragma warning restore RS0030

    /// <summary>
    /// Starts an external call (a request to another system). The leader runs your <c>ICallHandler</c>, with retries, until the call has an outcome. The
    /// service receives that outcome exactly once, even across failovers and restarts. See docs/guides/calls.md.
    /// </summary>
    /// <param name="key">
    /// The idempotency key by which the external system recognizes a retry, 1 to 1,024 bytes long. Take it from the caller's command, never from a counter,
    /// <see cref="Index"/> or <see cref="NewGuid"/>, because a restore changes those.
    /// </param>
    /// <param name="request">The request, of a type that the service registered with <c>AddCall</c>. Its JSON must not exceed 256 KiB.</param>
    /// <exception cref="InvalidOperationException">A call with this key is already pending.</exception>
    public void Call<TAnswer>(string key, ICall<TAnswer> request)
    {
        ArgumentNullException.ThrowIfNull(key);
        ArgumentNullException.ThrowIfNull(request);
        ScopeFor(nameof(Call), FeatureLevel.Fifth).Call(this, key, request);
    }

    /// <summary>
    /// Returns whether an external call with the specified idempotency key has been started, and the service has not yet processed its result.
    /// </summary>
    public bool IsCallPending(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return ScopeFor(nameof(IsCallPending)).IsCallPending(key);
    }

    /// <summary>
    /// Cancels the timer with the specified key. This also removes a timer whose command threw an exception, which is otherwise kept for an operator to retry.
    /// </summary>
    /// <returns>True if a timer with this key was pending; otherwise, false.</returns>
    public bool CancelTimer(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return ScopeFor(nameof(CancelTimer)).Cancel(this, key);
    }

    /// <summary>Returns a new GUID that is the same on every node. It is unique but not secret: anyone who sees one may be able to compute others.</summary>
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

    /// <summary>
    /// Returns a random integer that is at least 0 and less than <paramref name="exclusiveMax"/>, and is the same on every node. It is not cryptographically
    /// secure.
    /// </summary>
    public int NextRandom(int exclusiveMax)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(exclusiveMax);
        return (int)ScopeFor(nameof(NextRandom)).RandomOf(this).Next(exclusiveMax);
    }

    /// <summary>Returns a random number that is at least 0 and less than 1, and is the same on every node. It is not cryptographically secure.</summary>
    public double NextRandom() => ScopeFor(nameof(NextRandom)).RandomOf(this).NextDouble();

    /// <summary>
    /// Returns true if the entry's feature level is below the given one. A context that a test has created directly has no level, and is never below.
    /// </summary>
    private bool IsBelow(FeatureLevel level) => Level < level && Level != FeatureLevel.None;

    private ICommandScope ScopeFor(string member) => ScopeFor(member, FeatureLevel.Fourth);

    private ICommandScope ScopeFor(string member, FeatureLevel level) => IsBelow(level) ? throw Needs(level, member) : Scope
        ?? throw new InvalidOperationException(
            $"{member} works only in a context that the engine has made. Test it with ServiceTest, MachineSimulation or EmbeddedTestCluster.");

    private InvalidOperationException Needs(FeatureLevel level, string member) =>
        new($"{member} needs feature level {level}, and entry {Index} was written at {Level}. Update every node, then say `dengine upgrade` (UpgradeAsync).");

    private InvalidOperationException LacksDate(string member) =>
        new($"{member} is not known, because entry {Index} has no date. "
            + $"A RawNode needs RawNodeOptions.WallClock for one, and a test sets {member} in its context.");

    /// <summary>Replaces the compiler-generated method, which would read <see cref="UtcNow"/> and so might throw.</summary>
    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append(CultureInfo.InvariantCulture, $"Index = {Index}, Term = {Term}, Time = {Time}, Level = {Level}, Version = {Version}");
        if (BatchPosition != 0) builder.Append(CultureInfo.InvariantCulture, $", BatchPosition = {BatchPosition}");
        if (DateMs != 0) builder.Append(CultureInfo.InvariantCulture, $", UtcNow = {UtcNow:O}");
        if (Caller is not null) builder.Append(CultureInfo.InvariantCulture, $", Caller = {Caller}");
        return true;
    }
}
