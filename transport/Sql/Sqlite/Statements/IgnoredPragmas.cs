using System.Collections.Frozen;
using System.Globalization;

namespace DEngine.Sqlite;

/// <summary>
/// Responds to the pragmas of one connection that cannot change a result. Many applications tune their connection at startup, and some read the settings
/// back. The node manages its files itself, so a setting is only remembered.
/// </summary>
internal sealed class IgnoredPragmas
{
    private static readonly string[] Flag = ["off|no|false", "on|yes|true"];

    private static readonly FrozenDictionary<string, Setting> Settings = new Dictionary<string, Setting>
    {
        ["analysis_limit"] = new(0L) { ReturnsNewValue = true },
        ["auto_vacuum"] = new(0L, "none", "full", "incremental"),
        ["automatic_index"] = new(1L, Flag),
        ["busy_timeout"] = new(0L) { ReturnsNewValue = true, Column = "timeout" },
        ["cache_size"] = new(-2000L),
        ["cache_spill"] = new(1L, Flag),
        ["cell_size_check"] = new(0L, Flag),
        ["checkpoint_fullfsync"] = new(0L, Flag),
        ["defer_foreign_keys"] = new(0L) { IsFixed = true },
        ["encoding"] = new("UTF-8") { IsFixed = true },
        ["foreign_keys"] = new(1L) { IsFixed = true },
        ["fullfsync"] = new(0L, Flag),
        ["hard_heap_limit"] = new(0L) { ReturnsNewValue = true },
        ["incremental_vacuum"] = new(Initial: null),
        ["journal_mode"] = new("wal") { ReturnsNewValue = true, IsFixed = true },
        ["journal_size_limit"] = new(-1L) { ReturnsNewValue = true },
        ["locking_mode"] = new("normal") { ReturnsNewValue = true, IsFixed = true },
        ["mmap_size"] = new(0L) { ReturnsNewValue = true },
        ["optimize"] = new(Initial: null),
        ["page_size"] = new(Initial: null),
        ["read_uncommitted"] = new(0L, Flag),
        ["shrink_memory"] = new(Initial: null),
        ["soft_heap_limit"] = new(0L) { ReturnsNewValue = true },
        ["synchronous"] = new(2L, "off", "normal|on", "full", "extra"),
        ["temp_store"] = new(0L, "default", "file", "memory"),
        ["threads"] = new(0L) { ReturnsNewValue = true },
        ["wal_autocheckpoint"] = new(1000L) { ReturnsNewValue = true },
        ["wal_checkpoint"] = new(Initial: null),

        // A dump sets this to write sqlite_sequence, which works without it. Writes to the schema table fail.
        ["writable_schema"] = new(0L) { IsFixed = true },
    }.ToFrozenDictionary(StringComparer.OrdinalIgnoreCase);

    private readonly Dictionary<string, long> _values = [];

    public static bool Contains(string name) => Settings.ContainsKey(name);

    public StatementResult Run(TextStatement pragma)
    {
        string name = pragma.Name.ToLowerInvariant();
        if (name == "wal_checkpoint") return new([new("busy", null), new("log", null), new("checkpointed", null)], [[0L, 0L, 0L]], Changes: -1);
        Setting setting = Settings[name];
        if (pragma.Argument is { } argument && !setting.IsFixed && setting.Parse(argument) is { } number) _values[name] = number;
        return setting.Initial is null || (pragma.Argument is not null && !setting.ReturnsNewValue)
            ? new([], [], Changes: 0)
            : new([new(setting.Column ?? name, null)], [[_values.TryGetValue(name, out long value) ? value : setting.Initial]], Changes: -1);
    }

    /// <param name="Initial">The value on a new connection, or null if the pragma returns no row.</param>
    /// <param name="Words">The names of the values 0, 1 and so on. Alternatives are separated by "|".</param>
    private sealed record Setting(object? Initial, params string[] Words)
    {
        public bool ReturnsNewValue { get; init; }

        /// <summary>Gets whether the pragma reports the actual value, as SQLite does for a setting that it cannot change.</summary>
        public bool IsFixed { get; init; }

        public string? Column { get; init; }

        public long? Parse(string text) => long.TryParse(text, CultureInfo.InvariantCulture, out long number) ? number
            : Array.FindIndex(Words, words => words.Split('|').Contains(text, StringComparer.OrdinalIgnoreCase)) is >= 0 and var position ? position : null;
    }
}
