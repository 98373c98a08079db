using DEngine.Configuration.Schema;
using DEngine.Configuration.Toml;

namespace DEngine.Configuration.Loading;

/// <summary>Copies values from a TOML tree into options, using the table of fields, and reports every key that has no field.</summary>
internal static class ConfigurationBinder
{
    /// <summary>Binds a complete table, and reports every required field that is missing.</summary>
    public static void Bind<T>(IReadOnlyList<ConfigurationField<T>> fields, TomlTable table, T target, BindingScope scope)
    {
        HashSet<string> given = new(StringComparer.Ordinal);
        BindGiven(fields, table, target, scope, given);
        foreach (ConfigurationField<T> field in fields)
        {
            if (field.IsRequired && !given.Contains(field.Path) && !scope.Diagnostics.IsIncomplete)
                scope.Field(field.Path).Report(table.Position, "nothing", $"{field.Range} (required)");
        }
    }

    /// <summary>Binds the values that are present. It does not report missing fields, because other sources may still provide them.</summary>
    public static void BindGiven<T>(
        IReadOnlyList<ConfigurationField<T>> fields, TomlTable table, T target, BindingScope scope, HashSet<string> given, string section = "")
    {
        foreach (TomlEntry entry in table.Entries)
        {
            string path = section.Length == 0 ? TomlKey.Show(entry.Key) : $"{section}.{TomlKey.Show(entry.Key)}";
            if (fields.FirstOrDefault(f => f.Path == path) is { } field)
            {
                _ = given.Add(path);
                field.Bind(target, entry.Value, scope.Field(path));
            }
            else if (ForeignSettings.Advice(scope.Field(path).Path) is { } advice)
            {
                scope.Field(path).Report(entry.KeyPosition, "a setting of d-engine that DEngine does not have", advice);
            }
            else if (!fields.Any(f => f.Path.StartsWith(path + ".", StringComparison.Ordinal)))
            {
                string nearest = NearestName.Of(path, WithTables(fields.Select(f => f.Path)));
                scope.Field(path).Report(entry.KeyPosition, "an unknown name", $"the nearest known name is {scope.Field(nearest).Path}");
            }
            else if (entry.Value is TomlTable inner)
            {
                BindGiven(fields, inner, target, scope, given, path);
            }
            else
            {
                scope.Field(path).Report(entry.Value.Position, entry.Value.ToString()!, $"a table, [{scope.Field(path).Path}]");
            }
        }
    }

    /// <summary>Reports every value that is out of range, for options that were set in code.</summary>
    public static void Validate<T>(IReadOnlyList<ConfigurationField<T>> fields, T target, BindingScope scope)
    {
        foreach (ConfigurationField<T> field in fields)
            field.Validate(target, scope.Field(field.Path));
    }

    /// <summary>Returns the paths of the fields and of the tables that contain them.</summary>
    public static IEnumerable<string> WithTables(IEnumerable<string> paths)
    {
        foreach (string path in paths)
        {
            yield return path;
            for (int dot = path.IndexOf('.', StringComparison.Ordinal); dot >= 0; dot = path.IndexOf('.', dot + 1))
                yield return path[..dot];
        }
    }
}
