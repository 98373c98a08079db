using System.Globalization;
using System.Text;
using System.Text.Unicode;
using DEngine.Core.StateMachine;

namespace DEngine.Simulation.Machines;

/// <summary>
/// Counts how often each kind of command, query, reply, event, timer and external call occurred in the runs of one <see cref="MachineSimulation.Sweep"/>. Each
/// committed command is counted once, and a kind that never occurred is absent. <see cref="MachineSimulation.KindOf"/> defines the kinds.
/// </summary>
public sealed class MachineCoverage
{
    /// <summary>The limits on the number and length of kinds. Without them, texts that contain names or IDs would produce one line for each command.</summary>
    private const int KindsMax = 100, KindLengthMax = 60;

    private readonly SortedDictionary<string, int> _commands = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, int> _replies = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, int> _events = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, int> _timers = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, int> _calls = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, int> _queries = new(StringComparer.Ordinal);
    private readonly Func<object, string?>? _kindOf;
    private readonly List<TimeSpan> _runTimes = [];

    internal MachineCoverage(Func<object, string?>? kindOf) => _kindOf = kindOf;

    /// <summary>
    /// Gets the number of commands of each kind, such as <c>Confirm</c>. In each table of counts, kinds beyond the first 100 are counted as <c>(other)</c>.
    /// </summary>
    public IReadOnlyDictionary<string, int> Commands => _commands;

    /// <summary>
    /// Gets the number of replies for each pair of command kind and reply kind, such as <c>Confirm: Sold</c> or <c>Confirm: threw KeyNotFoundException</c>.
    /// </summary>
    public IReadOnlyDictionary<string, int> Replies => _replies;

    /// <summary>Gets the number of events of each kind, such as <c>Sold</c> (a type name) or <c>seat # is sold</c> (a text, with # for each number).</summary>
    public IReadOnlyDictionary<string, int> Events => _events;

    /// <summary>Gets the number of fired timers for each kind of command, such as <c>Expire</c>. They are not counted in <see cref="Commands"/>.</summary>
    public IReadOnlyDictionary<string, int> Timers => _timers;

    /// <summary>Gets the number of finished external calls for each kind of request and outcome, such as <c>Charge: Unknown</c>.</summary>
    public IReadOnlyDictionary<string, int> Calls => _calls;

    /// <summary>
    /// Gets the number of queries of each kind. Queries are not counted in <see cref="Commands"/>, but their results are counted in <see cref="Replies"/>.
    /// </summary>
    public IReadOnlyDictionary<string, int> Queries => _queries;

    /// <summary>Gets whether one of the application's handlers has run for a command.</summary>
    internal bool HasReachedHandler { get; private set; }

    /// <summary>
    /// Returns the counts as a table, preceded by the number of runs and the median and longest elapsed time that the runs' clusters reached.
    /// </summary>
    public override string ToString()
    {
        if (_runTimes.Count == 0) return "no runs";
        TimeSpan[] times = [.. _runTimes.Order()];
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"runs: {times.Length}; cluster time: median {Show(times[times.Length / 2])}, longest {Show(times[^1])}");
        (string, SortedDictionary<string, int>)[] tables = [("commands", _commands), ("replies", _replies), ("events", _events), ("timers", _timers)];
        (string, SortedDictionary<string, int> Counts)[] ofServices = [("calls", _calls), ("queries", _queries)];
        foreach ((string title, SortedDictionary<string, int> counts) in tables.Concat(ofServices.Where(table => table.Counts.Count > 0)))
        {
            text.Append('\n').Append(title).Append(counts.Count == 0 ? ": none" : "");
            foreach ((string kind, int count) in counts) text.Append(CultureInfo.InvariantCulture, $"\n{count,8}  {kind}");
        }

        return text.ToString();
    }

    /// <param name="committed">The commands of one run, in log order.</param>
    /// <param name="decode">Returns the command and the reply in the application's types.</param>
    internal void AddRun(IReadOnlyList<Applied<IStateMachine, byte[], byte[]>> committed, Func<Applied<IStateMachine, byte[], byte[]>, Decoded> decode)
    {
        _runTimes.Add(committed.Count == 0 ? TimeSpan.Zero : committed[^1].Context.Time);
        foreach (Applied<IStateMachine, byte[], byte[]> applied in committed)
        {
            Decoded decoded = decode(applied);
            if (decoded.IsBuiltIn) continue;
            HasReachedHandler |= decoded.ReachedHandler && !applied.IsQuery;
            (object? command, object? reply, string? failure) = decoded;
            string kind = KindOf(command);
            if (applied.Kept?.Outcome is { } outcome) Count(_calls, $"{kind}: {outcome}");
            else Count(applied.IsQuery ? _queries : applied.Kept is null ? _commands : _timers, kind);
            if (failure is not null) Count(_replies, $"{kind}: threw {failure}");
            else if (reply is not null || applied.Kept is null) Count(_replies, $"{kind}: {KindOf(reply)}");
            foreach (IEvent stored in applied.StoredEvents) Count(_events, KindOf(stored));
            foreach (StateMachineEvent emitted in applied.Events) Count(_events, KindOf(emitted));
        }
    }

    private static void Count(SortedDictionary<string, int> counts, string kind)
    {
        if (counts.Count >= KindsMax && !counts.ContainsKey(kind)) kind = "(other)";
        counts[kind] = counts.GetValueOrDefault(kind) + 1;
    }

    private string KindOf(object? value) => value is null ? "null" : _kindOf?.Invoke(value) ?? value switch
    {
        bool or Enum => $"{value}",
        string text => WithoutNumbers(text),
        byte[] bytes => KindOfBytes(bytes),
        StateMachineEvent emitted => KindOfBytes(emitted.Data.Span),
        _ => value.GetType().Name.Split('`')[0],
    };

    private static string KindOfBytes(ReadOnlySpan<byte> bytes) =>
        Utf8.IsValid(bytes) && !bytes.ContainsAnyInRange((byte)0, (byte)(' ' - 1)) ? WithoutNumbers(Encoding.UTF8.GetString(bytes)) : "bytes";

    private static string WithoutNumbers(string text)
    {
        var kind = new StringBuilder();
        for (int i = 0; i < text.Length && kind.Length < KindLengthMax; i++)
        {
            if (!char.IsAsciiDigit(text[i])) kind.Append(text[i]);
            else if (i == 0 || !char.IsAsciiDigit(text[i - 1])) kind.Append('#');
        }

        return kind.ToString();
    }

    private static string Show(TimeSpan time) => time.TotalHours >= 1
        ? string.Create(CultureInfo.InvariantCulture, $"{time.TotalHours:F1} h")
        : string.Create(CultureInfo.InvariantCulture, $"{time.TotalSeconds:F1} s");

    /// <summary>A command and its reply in the application's types. The failure is the name of the exception that the command has thrown, or null.</summary>
    internal readonly record struct Decoded(object? Command, object? Reply, string? Failure)
    {
        /// <summary>Gets whether the application's handler has run, which it has not for a command that was rejected as unreadable.</summary>
        public bool ReachedHandler { get; init; } = true;

        /// <summary>Gets whether the simulator, and not the workload, sent the command. Such a command is not counted.</summary>
        public bool IsBuiltIn { get; init; }
    }
}
