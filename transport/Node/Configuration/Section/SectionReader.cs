using System.Globalization;
using DEngine.Configuration.Loading;
using DEngine.Configuration.Schema;
using DEngine.Configuration.Toml;
using DEngine.DependencyInjection;
using Microsoft.Extensions.Configuration;
using Settings = System.Collections.Generic.OrderedDictionary<string, DEngine.Configuration.Section.SectionSetting>;

namespace DEngine.Configuration.Section;

/// <summary>
/// Binds a section of the application's configuration to the options. A key is either a property name (<c>Cluster:NodeId</c>) or a field name from the TOML
/// file (<c>cluster:node_id</c>). Ranges are not checked here, because a later <c>Configure</c> call may replace a placeholder.
/// </summary>
internal sealed class SectionReader
{
    private readonly SectionSources _sources;
    private readonly SectionReport _report;
    private readonly Settings _fields = [];
    private readonly Settings _batch = [];
    private readonly OrderedDictionary<string, (string Name, Settings Fields)> _members = new(StringComparer.OrdinalIgnoreCase);

    private SectionReader(SectionSources sources, SectionReport report) => (_sources, _report) = (sources, report);

    /// <summary>
    /// Reads the section into the options. Invalid content never causes an exception here: the errors are stored with the options until those are validated.
    /// </summary>
    /// <param name="configuration">The section.</param>
    /// <param name="application">The whole configuration that contains the section, or null if it is unknown.</param>
    /// <param name="options">The options to update. Settings that the section does not mention keep their values.</param>
    public static void Read(IConfiguration configuration, IConfiguration? application, DEngineOptions options)
    {
        options.Section ??= new SectionReport((configuration as IConfigurationSection)?.Path);
        ConfigurationLayers layers = new(configuration, application);
        SectionReader reader = new(new SectionSources(layers), options.Section);
        foreach (IConfigurationSection child in configuration.GetChildren())
            reader.Collect(ConfigurationSchema.Fields, child, child.Key, reader._fields);

        reader.Bind(ConfigurationSchema.Fields, reader._fields, options, parent: "");
        reader.BindMembers(options.Cluster, new MemberSources(layers));
        reader.BindBatch(options.Persistence);
        options.Section.Remember(options);
    }

    /// <summary>
    /// Groups the keys at and below <paramref name="section"/> by field. <paramref name="key"/> is the section's path, relative to the root of
    /// <paramref name="fields"/>.
    /// </summary>
    private void Collect<T>(IReadOnlyList<ConfigurationField<T>> fields, IConfigurationSection section, string key, Settings settings)
    {
        string plain = OptionNames.Plain(key);
        if (fields.FirstOrDefault(f => OptionNames.Plain(f.Option) == plain || OptionNames.Plain(f.Path) == plain) is { } field)
        {
            CollectField(field, section, settings);
            return;
        }

        List<string> names = [.. Loading.ConfigurationBinder.WithTables(fields.Select(f => f.Option).Concat(fields.Select(f => f.Path)))];
        if (names.Any(name => OptionNames.Plain(name) == plain))
            CollectTable(section, child => Collect(fields, child, $"{key}:{child.Key}", settings));
        else
            ReportUnknown(section, key, NearestName.Of(key.Replace(':', '.'), names));
    }

    private void CollectTable(IConfigurationSection section, Action<IConfigurationSection> collect)
    {
        List<IConfigurationSection> children = [.. section.GetChildren()];
        children.ForEach(collect);
        if (children.Count == 0 && !string.IsNullOrEmpty(section.Value))
            _report.Add(_sources.Describe(section).Name, TomlText.Quote(section.Value), "a section with settings in it");
    }

    private void CollectField<T>(ConfigurationField<T> field, IConfigurationSection section, Settings settings)
    {
        bool hasParts = field.Path is FieldPaths.InitialCluster or FieldPaths.FlushPolicy;
        if (hasParts ? !string.IsNullOrEmpty(section.Value) : section.Value is not null)
            Keep(field.Path, _sources.Describe(section), settings);

        if (field.Path == FieldPaths.PreferredLeaders)
        {
            CollectList(field.Path, section, settings);
            return;
        }

        foreach (IConfigurationSection child in section.GetChildren())
        {
            if (field.Path == FieldPaths.InitialCluster)
            {
                CollectTable(child, part => Collect(ConfigurationSchema.MemberFields, part, part.Key, MemberOf(child)));
            }
            else if (field.Path == FieldPaths.FlushPolicy)
            {
                // Immediate is a static property. .NET's binder recognizes its name but sets nothing, so it is ignored here too.
                if (!child.Key.Equals(nameof(FlushPolicy.Immediate), StringComparison.OrdinalIgnoreCase))
                    Collect(ConfigurationSchema.BatchFields, child, child.Key, _batch);
            }
            else if (section.Value is null)
            {
                _report.Add(_sources.Describe(section).Name, "a section or a list", field.Allowed);
                return;
            }
        }
    }

    /// <summary>
    /// The latest source that has elements replaces the whole list. .NET would merge the lists by index, which keeps the end of a longer one.
    /// </summary>
    private void CollectList(string path, IConfigurationSection section, Settings settings)
    {
        if (section.GetChildren().Select(_sources.Describe).GroupBy(element => element.Rank).MaxBy(source => source.Key) is not { } latest) return;
        if (_sources.RankOfEmptyList(section) > latest.Key) return;
        string list = $"[{string.Join(", ", latest.Select(element => element.Text.Length == 0 ? "\"\"" : element.Text))}]";
        Keep(path, new SectionSetting(_sources.Describe(section).Name, list, latest.Key), settings);
    }

    private Settings MemberOf(IConfigurationSection member)
    {
        if (!_members.ContainsKey(member.Key)) _members.Add(member.Key, (_sources.Describe(member).Name, []));
        return _members[member.Key].Fields;
    }

    private void Keep(string path, SectionSetting setting, Settings settings)
    {
        if (!settings.TryGetValue(path, out SectionSetting? other) || setting.Rank > other.Rank)
            settings[path] = setting;
        else if (setting.Rank == other.Rank && setting.Text != other.Text)
            _report.Add(setting.Name, "a duplicate setting", $"one name per setting; {other.Name} sets a different value");
    }

    private void ReportUnknown(IConfigurationSection section, string key, string nearest)
    {
        string name = _sources.Describe(section).Name;
        string separator = name.Length > section.Path.Length ? "__" : ":";
        string parent = name[..^key.Replace(":", separator, StringComparison.Ordinal).Length];
        string known = parent + nearest.Replace(".", separator, StringComparison.Ordinal);
        _report.Add(name, "an unknown name", $"the nearest known name is {(name.Any(char.IsLower) ? known : known.ToUpperInvariant())}");
    }

    private void Bind<T>(IReadOnlyList<ConfigurationField<T>> fields, IEnumerable<KeyValuePair<string, SectionSetting>> settings, T target, string parent)
    {
        foreach ((string path, SectionSetting setting) in settings)
        {
            _report.RecordName(parent + path, setting.Name);
            fields.First(f => f.Path == path).BindText(target, setting.Text, _report.ScopeOf(parent + path));
        }
    }

    /// <summary>
    /// Appends the section's members whatever their keys are, as .NET's binder does. If the list was given as a single string, a key that is an index into the
    /// list changes the member at that position.
    /// </summary>
    private void BindMembers(ClusterOptions cluster, MemberSources sources)
    {
        if (_members.Count == 0) return;
        _report.Members = sources;
        List<ClusterMember> members = [.. cluster.InitialCluster];
        if (_fields.TryGetValue(FieldPaths.InitialCluster, out SectionSetting? list)) sources.AddList(members.Count, list.Rank);
        foreach ((string key, (string name, Settings settings)) in _members)
        {
            List<KeyValuePair<string, SectionSetting>> current = NotOverridden(settings, FieldPaths.InitialCluster);
            if (current.Count == 0) continue;
            if (list is null || !int.TryParse(key, NumberStyles.None, CultureInfo.InvariantCulture, out int index) || index >= members.Count)
            {
                index = members.Count;
                members.Add(new ClusterMember());
                _report.RecordName($"{FieldPaths.InitialCluster}[{index}]", name);
            }
            Bind(ConfigurationSchema.MemberFields, current, members[index], $"{FieldPaths.InitialCluster}[{index}].");
            foreach ((string field, SectionSetting setting) in current) sources.AddField(key, index, field, setting.Rank);
        }
        cluster.InitialCluster = members;
    }

    private void BindBatch(PersistenceOptions persistence)
    {
        if (NotOverridden(_batch, FieldPaths.FlushPolicy) is { Count: > 0 } current)
            Bind(ConfigurationSchema.BatchFields, current, persistence.FlushPolicy.Batch ??= new BatchFlush(), $"{FieldPaths.FlushPolicy}.");
    }

    /// <summary>
    /// Returns the parts of a field that still apply. If a later source gives the whole field as a single string, it replaces the parts from earlier sources.
    /// </summary>
    private List<KeyValuePair<string, SectionSetting>> NotOverridden(Settings parts, string path) =>
        [.. parts.Where(part => !_fields.TryGetValue(path, out SectionSetting? whole) || part.Value.Rank >= whole.Rank)];
}
