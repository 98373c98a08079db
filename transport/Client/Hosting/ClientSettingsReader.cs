using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace DEngine.DependencyInjection;

/// <summary>
/// Reads a client's options from configuration sections and connection strings. A layer is one configuration provider, and later layers override earlier
/// ones. The endpoints come from the latest layer that lists any, because a list that is merged from two files can span two clusters. Later layers can
/// still override single elements of that list. Each instance is used once.
/// </summary>
internal sealed partial class ClientSettingsReader(IConfiguration configuration)
{
    /// <summary>The layer of a value that is set in code, which overrides all configuration.</summary>
    private const int Code = int.MaxValue;

    private readonly ConfigurationLayers _layers = new(configuration);
    private readonly List<Setting> _settings = [];

    /// <summary>Values that .NET hides, because a later layer has the same key.</summary>
    private readonly List<Setting> _overridden = [];

    /// <summary>The latest layer that wrote a whole list of endpoints.</summary>
    private int _listLayer = -1;

    private enum Form
    {
        Option,
        ConnectionString,

        /// <summary><c>Endpoints</c> as one comma-separated value.</summary>
        List,
        Element,
        FirstElement,
    }

    /// <param name="section">A connection string, or a section whose children are options.</param>
    public void AddSection(IConfiguration section)
    {
        if (section is IConfigurationSection { Value: { } text } whole) Add(new(Form.ConnectionString, whole.Key, text, whole.Path, _layers.Of(whole)));
        foreach (IConfigurationSection child in section.GetChildren())
        {
            if (child.Key.Equals(nameof(DEngineClientOptions.Endpoints), StringComparison.OrdinalIgnoreCase)) AddEndpoints(child);
            else if (child.Exists()) Add(SettingOf(child, Form.Option));
        }
    }

    /// <param name="text">The connection string.</param>
    /// <param name="place">The connection string's name in messages.</param>
    /// <param name="origin">The setting that holds it, or null if it was set in code.</param>
    public void AddConnectionString(string text, string place, IConfigurationSection? origin) =>
        Add(new(Form.ConnectionString, place, text, place, origin is null ? Code : _layers.Of(origin)));

    /// <summary>Returns the options, and logs where the endpoints come from if more than one source has any.</summary>
    /// <exception cref="OptionsValidationException">The settings are invalid. The exception lists every error.</exception>
    public DEngineClientOptions Finish(string place, ILogger log)
    {
        ConnectionString read = new();
        foreach (Setting setting in _settings)
        {
            if (setting.Form == Form.Option) read.Set(setting.Key, setting.Text, setting.Path);
            else read.Add(setting.Text, setting.Path, skipsEndpoints: IsReplaced(setting));
        }

        // Replacing the endpoints keeps the credentials, so it must also keep the encryption that protects them.
        if (_settings.Where(IsReplaced).Concat(_overridden).Any(StillAsksForTls)) read.Set(nameof(DEngineClientOptions.UseTls), "true", place);
        if (!read.TryFinish(place, out DEngineClientOptions? options, out IReadOnlyList<string> errors))
            throw new OptionsValidationException(Options.DefaultName, typeof(DEngineClientOptions), errors);
        LogSources(log, string.Join(", ", options.Endpoints));
        return options;
    }

    private void AddEndpoints(IConfigurationSection endpoints)
    {
        Setting list = SettingOf(endpoints, Form.List);
        if (list.HasEndpoints || list.Layer >= 0) Add(list);
        _listLayer = Math.Max(_listLayer, _layers.LastLayerWithFirstElement(endpoints));
        foreach (IConfigurationSection child in endpoints.GetChildren())
        {
            // A single value takes precedence over the elements of its own layer.
            Setting element = SettingOf(child, child.Key == "0" ? Form.FirstElement : Form.Element);
            if (!list.HasEndpoints || element.Layer != list.Layer) Add(element);
        }
    }

    private void Add(Setting setting)
    {
        _settings.Add(setting);
        for (int layer = 0; setting.Layer != Code && layer < setting.Layer; layer++)
        {
            if (_layers.ValueIn(layer, setting.Path) is { } text) _overridden.Add(setting with { Text = text, Layer = layer });
        }

        if (setting is { IsElement: false, HasEndpoints: true }) _listLayer = Math.Max(_listLayer, setting.Layer);
    }

    private Setting SettingOf(IConfigurationSection section, Form form) => new(form, section.Key, section.Value ?? "", section.Path, _layers.Of(section));

    /// <summary>
    /// Returns whether a later layer replaces the setting's endpoints. A single value has no elements to override, so a first element from any later layer
    /// begins a new list.
    /// </summary>
    private bool IsReplaced(Setting setting) => setting.Layer < _listLayer
        || (!setting.IsElement && _settings.Exists(other => other is { Form: Form.FirstElement, HasEndpoints: true } && other.Layer > setting.Layer));

    private bool StillAsksForTls(Setting setting) => setting.AsksForTls && !_settings.Exists(other => other.Layer > setting.Layer && other.DeclinesTls);

    private void LogSources(ILogger log, string endpoints)
    {
        List<Setting> replaced = _settings.FindAll(setting => setting.HasEndpoints && IsReplaced(setting));
        List<Setting> used = _settings.FindAll(setting => setting.HasEndpoints && !IsReplaced(setting));
        int earliest = used.Min(static setting => setting.Layer), latest = used.Max(static setting => setting.Layer);
        string sources = Describe(used), ignored = Describe(replaced);
        if (replaced.Count > 0) LogReplaced(log, endpoints, sources, ignored);
        if (_settings.Find(setting => setting is { Form: Form.List, HasEndpoints: false } && setting.Layer > latest) is { } empty)
            LogEmptyList(log, empty.Path, _layers.NameOf(empty.Layer), endpoints, sources);

        // An override of the first element looks exactly like a list with one element.
        bool mayBeTwoLists = used.Count(static setting => setting.Form != Form.Element) > 1
            || used.Exists(setting => setting.Form == Form.FirstElement && setting.Layer > earliest);
        if (mayBeTwoLists) LogMixed(log, endpoints, sources);
        else if (earliest != latest || (earliest < 0 && used.Count > 1)) LogCombined(log, endpoints, sources);
    }

    /// <summary>Describes where settings come from. It names keys but no values, because a connection string can contain a password.</summary>
    private string Describe(List<Setting> settings) => string.Join("; ", settings.GroupBy(static setting => setting.Layer).Select(layer =>
        $"{string.Join(", ", layer.Select(static setting => setting.Path))} in {(layer.Key == Code ? "code" : _layers.NameOf(layer.Key))}"));

    [LoggerMessage(935, LogLevel.Information, "The client's endpoints are {Endpoints}, from {Sources}. They replace the endpoints from {Ignored}")]
    private static partial void LogReplaced(ILogger logger, string endpoints, string sources, string ignored);

    [LoggerMessage(936, LogLevel.Information, "The client's endpoints are {Endpoints}, from {Sources}")]
    private static partial void LogCombined(ILogger logger, string endpoints, string sources);

    [LoggerMessage(937, LogLevel.Warning, "The client's endpoints are merged from several settings, and may belong to different clusters: {Endpoints}, from "
        + "{Sources}. To replace the whole list, set Endpoints to one comma-separated value in a later configuration source")]
    private static partial void LogMixed(ILogger logger, string endpoints, string sources);

    [LoggerMessage(938, LogLevel.Warning, "{Setting} is empty in {Source}, which does not remove earlier endpoints. The client uses {Endpoints}, from "
        + "{Sources}. To replace them, list at least one endpoint")]
    private static partial void LogEmptyList(ILogger logger, string setting, string source, string endpoints, string sources);

    private sealed record Setting(Form Form, string Key, string Text, string Path, int Layer)
    {
        public bool IsElement => Form is Form.Element or Form.FirstElement;

        public bool HasEndpoints => Form != Form.Option && ConnectionString.HasEndpoints(Text);

        public bool AsksForTls => Form != Form.Option && ConnectionString.AsksForTls(Text);

        public bool DeclinesTls => Form == Form.Option ? ConnectionString.DeclinesTls(Key, Text) : ConnectionString.DeclinesTls(Text);
    }
}
