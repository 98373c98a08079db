using DEngine.Configuration.Schema;
using DEngine.Configuration.Toml;

namespace DEngine.Configuration.Loading;

/// <summary>Applies settings from outside the file. Each is given by its field's full path, with its value as text.</summary>
internal sealed class ConfigurationOverrides(DEngineOptions options, ConfigurationDiagnostics ledger)
{
    private const string Prefix = "DENGINE__";
    private const string Separator = "__";

    /// <summary>
    /// Applies environment variables, such as DENGINE__CLUSTER__NODE_ID or DEngine__Cluster__NodeId. They are applied in order of name, so that messages do not
    /// depend on the order of the environment.
    /// </summary>
    public void ApplyEnvironment(IReadOnlyDictionary<string, string> environment)
    {
        Dictionary<string, string> setBy = new(StringComparer.OrdinalIgnoreCase);
        foreach ((string name, string text) in environment.OrderBy(v => v.Key, StringComparer.Ordinal))
        {
            if (name.StartsWith(ForeignSettings.VariablePrefix, StringComparison.Ordinal) && name[ForeignSettings.VariablePrefix.Length..] is var rest
                && Find(rest.Replace(Separator, ".", StringComparison.Ordinal)) is not null)
            {
                ledger.Notice($"{name}: has no effect; the variable for this field is {Prefix}{rest}");
            }
            if (!name.StartsWith(Prefix, StringComparison.OrdinalIgnoreCase))
                continue;

            string path = name[Prefix.Length..].Replace(Separator, ".", StringComparison.Ordinal);
            path = Find(path)?.Path ?? path;
            if (!setBy.TryAdd(path, name))
                ledger.Report(new ConfigurationOrigin(name, null), path, "a duplicate setting", $"one variable per setting; {setBy[path]} is also set");
            else
                Apply(name, path, text, known => Prefix + known.Replace(".", Separator, StringComparison.Ordinal).ToUpperInvariant());
        }
    }

    /// <summary>Applies command-line settings, such as cluster.node_id or --cluster.node-id. If a field is given several times, the last value wins.</summary>
    public void ApplyCommandLine(IReadOnlyList<KeyValuePair<string, string>> overrides)
    {
        foreach ((string key, string text) in overrides)
        {
            string name = key.TrimStart('-');
            Apply($"--{name}", name.Replace('-', '_'), text, known => $"--{known}");
        }
    }

    private void Apply(string source, string path, string text, Func<string, string> showKnown)
    {
        if (Find(path) is not { } field)
        {
            string nearest = NearestName.Of(path, ConfigurationSchema.Fields.Select(f => f.Path));
            ledger.Report(new ConfigurationOrigin(source, null), path, "an unknown name", $"the nearest known name is {showKnown(nearest)}");
            return;
        }

        field.Bind(options, ToValue(field, text), new BindingScope(ledger, source, hasLines: false, field.Path));
    }

    private static ConfigurationField<DEngineOptions>? Find(string name) => ConfigurationSchema.Fields.FirstOrDefault(
        f => f.Path.Equals(name, StringComparison.OrdinalIgnoreCase) || f.Option.Equals(name, StringComparison.OrdinalIgnoreCase));

    /// <summary>
    /// Converts text to a TOML value. A text field takes it verbatim. Any other field uses the file's syntax, except that booleans are case-insensitive. Text
    /// that cannot be parsed is returned verbatim, so that the error shows it.
    /// </summary>
    private static TomlValue ToValue(ConfigurationField<DEngineOptions> field, string text)
    {
        TomlString verbatim = new(default, text);
        if (field.IsText)
            return verbatim;
        return TomlReader.ReadValue(bool.TryParse(text, out bool flag) ? (flag ? "true" : "false") : text.Trim()) ?? verbatim;
    }
}
