using System.Text.RegularExpressions;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Schema;
using DEngine.Configuration.Toml;
using Microsoft.Extensions.Logging;

namespace DEngine.Configuration.Section;

/// <summary>
/// Holds what validation of the options needs to know about a configuration section: the errors found while reading it, and the name that the user wrote for
/// each field.
/// </summary>
/// <param name="sectionPath">The section's path, such as <c>DEngine</c>, or null if a whole configuration was read.</param>
internal sealed partial class SectionReport(string? sectionPath)
{
    private const string MemberAsJson = """{ "Id": 1, "Address": "127.0.0.1:9081" }""";
    private const string BatchAsJson = """{ "Batch": { "Threshold": 100, "IntervalMs": 20 } }""";
    private const int NameCharactersMax = 200;

    private readonly ConfigurationDiagnostics _unreadable = new(new ConfigurationOrigin("", null));
    private readonly List<ConfigurationMistake> _misnamed = [];
    private readonly Dictionary<string, string> _names = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _values = new(StringComparer.Ordinal);

    /// <summary>The fields whose values could not be read.</summary>
    public IEnumerable<string> Unreadable => _unreadable.Errors.Select(error => error.Field);

    /// <summary>Where the members come from. Null unless the section lists them one by one.</summary>
    public MemberSources? Members { get; set; }

    /// <summary>Logs how the section's members were merged, unless code has replaced them since.</summary>
    public void LogMembers(ILogger log, DEngineOptions options)
    {
        if (!IsSetByCode(FieldPaths.InitialCluster, options)) Members?.Log(log, options.Cluster);
    }

    public void Add(string name, string found, string allowed) => _misnamed.Add(Error(name, found, allowed));

    public void RecordName(string path, string name) => _names[path] = name;

    public BindingScope ScopeOf(string path) => new(_unreadable, source: "", hasLines: false, path);

    /// <summary>Records the values after the section has been read, so that errors in values that code sets later are not attributed to the section.</summary>
    public void Remember(DEngineOptions options)
    {
        foreach (ConfigurationField<DEngineOptions> field in ConfigurationSchema.Fields) _values[field.Path] = field.Show(options);
    }

    /// <summary>Combines the section's own errors with those from validation, and names the fields as the user spelled them.</summary>
    public IReadOnlyList<ConfigurationMistake> Merge(IEnumerable<ConfigurationMistake> checks, DEngineOptions options) =>
    [
        .. _misnamed,
        .. _unreadable.Errors.Select(Translate),
        .. checks.Where(error => !Unreadable.Contains(error.Field))
            .Select(error => IsSetByCode(error.Field, options) ? OptionNames.Translate(error) : Translate(error)),
    ];

    private static ConfigurationMistake Error(string name, string found, string allowed) =>
        new(TomlText.Bare(name, NameCharactersMax), null, "", found, allowed);

    private bool IsSetByCode(string path, DEngineOptions options) =>
        ConfigurationSchema.Fields.Any(field => IsAtOrIn(path, field.Path) && _values[field.Path] != field.Show(options));

    private ConfigurationMistake Translate(ConfigurationMistake error)
    {
        bool isMissing = !_names.ContainsKey(error.Field) && error.Found is "0" or "\"\"" or "0 members" && FindEnclosingStringField(error.Field) is null;
        string allowed = FieldPath().Replace(error.Allowed, path => NameOf(path.Value));
        if (!_names.ContainsKey(FieldPaths.InitialCluster)) allowed = allowed.Replace(MembersType.Example, MemberAsJson, StringComparison.Ordinal);
        if (NameOf(error.Field).Contains(':', StringComparison.Ordinal))
            allowed = allowed.Replace(FlushPolicyType.Example, BatchAsJson, StringComparison.Ordinal);
        return Error(NameOf(error.Field), isMissing ? "nothing" : error.Found, allowed);
    }

    private string NameOf(string path)
    {
        if (_names.TryGetValue(path, out string? given)) return given;
        if (FindEnclosingStringField(path) is { } whole) return _names[whole] + path[whole.Length..];

        string property = OptionNames.Translate(path);
        if (path.IndexOf("].", StringComparison.Ordinal) is > 0 and int end && _names.TryGetValue(path[..(end + 1)], out string? member))
            return $"{member}{(member.Contains("__", StringComparison.Ordinal) ? "__" : ":")}{property[(property.LastIndexOf('.') + 1)..]}";

        string key = property.Replace('.', ':').Replace('[', ':').Replace("]", "", StringComparison.Ordinal);
        return sectionPath is null ? key : $"{sectionPath}:{key}";
    }

    /// <summary>Returns the field that was given as a single TOML string and contains this path, or null if there is none.</summary>
    private string? FindEnclosingStringField(string path) =>
        Array.Find([FieldPaths.InitialCluster, FieldPaths.FlushPolicy], whole => _names.ContainsKey(whole) && IsAtOrIn(path, whole));

    private static bool IsAtOrIn(string path, string field) =>
        path.StartsWith(field, StringComparison.Ordinal) && (path.Length == field.Length || path[field.Length] is '.' or '[');

    [GeneratedRegex(@"\b(?:cluster|raft|store|storage|monitoring|tls)(?:\.\w+|\[\d+\])+")]
    private static partial Regex FieldPath();
}
