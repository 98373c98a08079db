using System.Globalization;
using System.Text;
using DEngine.Configuration.Schema;

namespace DEngine.Configuration.Loading;

/// <summary>The reference page of the configuration, written from the table of fields so that it cannot be out of date.</summary>
internal static class ConfigurationReference
{
    private const string Introduction = """
        # Configuration reference

        *This page is generated from the node's configuration schema.*

        A node reads its settings from one TOML 1.1 file of at most 64 KiB. Set `--config` or `CONFIG_PATH` to the file's path, with or without `.toml`,
        or to a directory that contains exactly one `.toml` file.

        - Environment variables override the file: `DENGINE__CLUSTER__NODE_ID=2` sets `cluster.node_id`. Strings need no quotes.
        - Command-line arguments override both: `dengine start --config n1.toml cluster.node_id=2`.
        - A node with an invalid configuration prints its errors, and exits with code 2.
          [`dengine check`](command-line.md#validate-a-configuration) runs the same validation without starting the node.
        - If the default is "automatic", the node chooses the value unless you set one.
        - Named values such as `"LeaseRead"` are case-insensitive, and can be written with or without `_`.
        - A directory path can begin with `~`, `$NAME` or `%NAME%`, which the node expands. A relative path starts at the working directory.
        - Use names rather than numbers for `role` and `status`, because versions of d-engine number them differently.
        - In an application's `appsettings.json`, you can use either the property names or the field names in the tables below. If a setting appears
          under both names, the later configuration source wins.

        This is a complete configuration file for the first of three nodes:

        ```toml
        [cluster]
        node_id = 1
        listen_address = "127.0.0.1:9081"
        initial_cluster = [
            { id = 1, address = "127.0.0.1:9081" },
            { id = 2, address = "127.0.0.1:9082" },
            { id = 3, address = "127.0.0.1:9083" },
        ]
        ```

        """;

    public static string ToMarkdown()
    {
        StringBuilder page = new(Introduction.ReplaceLineEndings("\n"));
        DEngineOptions defaults = new();
        foreach (IGrouping<string, ConfigurationField<DEngineOptions>> section in
            ConfigurationSchema.Fields.GroupBy(f => TableOf(f.Path)).OrderBy(table => table.Key.Length == 0))
        {
            string title = section.Key.Length == 0 ? "## Other settings" : $"## [{section.Key}]";
            AppendTable(page, title, section, defaults, f => f.Path[section.Key.Length..].TrimStart('.'));
            if (section.Key == Section(FieldPaths.InitialCluster))
                AppendTable(page, "### Members of `initial_cluster`", ConfigurationSchema.MemberFields, new ClusterMember(), f => f.Path);
            if (section.Key == Section(FieldPaths.Strategy))
                AppendTable(page, "### Fields of `flush_policy`", ConfigurationSchema.BatchFields, new BatchFlush(), f => f.Path);
        }

        _ = page.Append("\n## Validation rules\n\n")
            .Append("Check these rules when you change timeouts or the listen address. The node explains other invalid combinations when it rejects them.\n\n");
        foreach (string rule in ConfigurationChecks.Rules)
            _ = page.Append(CultureInfo.InvariantCulture, $"- {rule}\n");
        return page.ToString();
    }

    private static void AppendTable<T>(
        StringBuilder page, string title, IEnumerable<ConfigurationField<T>> fields, T defaults, Func<ConfigurationField<T>, string> name)
    {
        _ = page.Append(CultureInfo.InvariantCulture, $"\n{title}\n\n| field | property | default | allowed values | description |\n|---|---|---|---|---|\n");
        foreach (ConfigurationField<T> field in fields)
        {
            string shownDefault = field.IsRequired ? "required" : field.IsAutomatic ? "automatic"
                : field.Show(defaults) is "none" ? "none" : $"`{field.Show(defaults)}`";
            string description = field.WithoutEffect is { } reason ? $"*No effect in this version: {reason}.*" : field.Summary;
            string property = field.Option.Replace('.', ':');
            _ = page.Append(CultureInfo.InvariantCulture, $"| `{name(field)}` | `{property}` | {shownDefault} | {field.Allowed} | {description} |\n");
        }
    }

    private static string Section(string path) => path[..Math.Max(path.LastIndexOf('.'), 0)];

    /// <summary>Returns the section under which a field is listed. A section with one or two fields is merged into [raft], or into the top level.</summary>
    private static string TableOf(string path) =>
        ConfigurationSchema.Fields.Count(field => Section(field.Path) == Section(path)) > 2 ? Section(path)
        : path.StartsWith("raft.", StringComparison.Ordinal) ? "raft" : "";
}
