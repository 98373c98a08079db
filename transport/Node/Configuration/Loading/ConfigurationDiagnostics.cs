namespace DEngine.Configuration.Loading;

/// <summary>Where a field was given.</summary>
internal readonly record struct ConfigurationOrigin(string Source, int? Line);

/// <summary>
/// Records the results of reading one configuration: where each field was set, which fields are unusable, and the errors and notices to report.
/// </summary>
internal sealed class ConfigurationDiagnostics(ConfigurationOrigin whole)
{
    private readonly Dictionary<string, ConfigurationOrigin> _origins = new(StringComparer.Ordinal);
    private readonly HashSet<string> _broken = new(StringComparer.Ordinal);
    private readonly List<ConfigurationMistake> _errors = [];
    private readonly List<string> _notices = [];

    /// <summary>Whether the file could not be read or parsed, so that a field which seems absent may be in it.</summary>
    public bool IsIncomplete { get; init; }

    /// <summary>Whether an error about a field that was not given calls its value the default. It is false for options that were set in code.</summary>
    public bool NamesDefaults { get; init; } = true;

    public IReadOnlyList<string> Notices => _notices;

    public bool HasErrors => _errors.Count > 0;

    /// <summary>The errors. Those in the file come first, ordered by line, followed by the others in the order in which they were reported.</summary>
    public IReadOnlyList<ConfigurationMistake> Errors =>
        [.. _errors.OrderBy(m => m.Source == whole.Source ? 0 : 1).ThenBy(m => m.Source == whole.Source ? m.Line ?? 0 : 0)];

    public void RecordOrigin(string path, ConfigurationOrigin origin) => _origins[path] = origin;

    public bool IsGiven(string path) => _origins.ContainsKey(path);

    /// <summary>Marks a field as unusable. It is then excluded from the checks across fields, so that one typo produces only one error.</summary>
    public void MarkUnusable(string path) => _broken.Add(path);

    /// <summary>Whether the field, or anything inside it, is unusable.</summary>
    public bool IsBroken(string path) =>
        _broken.Any(b => b == path || (b.StartsWith(path, StringComparison.Ordinal) && b[path.Length] is '.' or '['));

    /// <summary>
    /// Returns whether the fields have their intended values. If the file could not be read, a field that was not given is unusable, because its real value
    /// may be in the file.
    /// </summary>
    public bool AreUsable(params ReadOnlySpan<string> paths)
    {
        foreach (string path in paths)
        {
            if (IsBroken(path) || (IsIncomplete && !IsGiven(path)))
                return false;
        }
        return true;
    }

    public void Report(ConfigurationOrigin origin, string field, string found, string allowed) =>
        _errors.Add(new ConfigurationMistake(origin.Source, origin.Line, field, found, allowed));

    /// <summary>Reports an error that involves several fields, at the location of the first of them that was explicitly set.</summary>
    public void ReportAcross(string field, string found, string allowed, params ReadOnlySpan<string> others)
    {
        if (_origins.TryGetValue(field, out ConfigurationOrigin own))
        {
            Report(own, field, found, allowed);
            return;
        }

        ConfigurationOrigin origin = whole;
        foreach (string other in others)
        {
            if (_origins.TryGetValue(other, out origin))
                break;
            origin = whole;
        }
        Report(origin, field, NamesDefaults ? $"{found} (the default)" : found, allowed);
    }

    public void Notice(string text) => _notices.Add(text);
}
