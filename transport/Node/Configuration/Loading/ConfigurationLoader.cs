using DEngine.Configuration.Schema;
using DEngine.Configuration.Toml;

namespace DEngine.Configuration.Loading;

/// <summary>
/// Loads and validates a node's configuration. Invalid files, environment variables and options do not cause exceptions, but are reported in
/// <see cref="ConfigurationResult.Mistakes"/>. All methods are thread-safe.
/// </summary>
/// <remarks>Validation creates the configured directories if they are missing, to verify that they are writable.</remarks>
public static class ConfigurationLoader
{
    private const string SyntaxField = "syntax";

    /// <summary>Loads a configuration file, applies overrides from the environment and then from the command line, and validates the result.</summary>
    /// <param name="path">The path of a file, with or without its .toml extension, or of a directory that contains exactly one .toml file.</param>
    /// <param name="environment">
    /// The environment variables of the process. Those that begin with <c>DENGINE__</c> override settings: <c>DENGINE__CLUSTER__NODE_ID=2</c> sets
    /// <c>cluster.node_id</c>.
    /// </param>
    /// <param name="commandLineOverrides">The paths of settings, with or without leading dashes, and their values as text.</param>
    /// <returns>A result that contains either the options, with absolute directory paths, or all configuration errors.</returns>
    public static ConfigurationResult Load(
        string path,
        IReadOnlyDictionary<string, string> environment,
        IReadOnlyList<KeyValuePair<string, string>> commandLineOverrides) => Load(path, environment, commandLineOverrides, ReadingPurpose.Server);

    internal static ConfigurationResult Load(
        string path, IReadOnlyDictionary<string, string> environment, IReadOnlyList<KeyValuePair<string, string>> commandLineOverrides, ReadingPurpose purpose,
        bool isHosted = false)
    {
        ArgumentNullException.ThrowIfNull(environment);
        ArgumentNullException.ThrowIfNull(commandLineOverrides);

        PathExpansion paths = new(environment.GetValueOrDefault);
        bool isLiteral = string.IsNullOrEmpty(path) || Path.Exists(path) || File.Exists($"{path}.toml");
        ConfigurationFile file = ConfigurationFile.Read(isLiteral ? path : paths.Expand(path) ?? path);
        TomlDocument document = file.Document;
        ConfigurationDiagnostics ledger = new(new ConfigurationOrigin(file.Name, file.Error is null ? 1 : null))
        {
            IsIncomplete = file.Error is not null || document.Error is not null,
        };
        if (file.Error is { } configurationError)
            ledger.Report(new ConfigurationOrigin(configurationError.Source, configurationError.Line),
                configurationError.Field, configurationError.Found, configurationError.Allowed);
        if (document.Error is { } syntax)
        {
            string found = syntax.Position is { } at ? $"{syntax.Found} (column {at.Column})" : syntax.Found;
            ledger.Report(new ConfigurationOrigin(file.Name, syntax.Position?.Line), SyntaxField, found, syntax.Allowed);
        }

        DEngineOptions options = new() { ConfigurationPath = file.Name };
        BindingScope top = new(ledger, file.Name, hasLines: true, path: "");
        ConfigurationBinder.BindGiven(ConfigurationSchema.Fields, document.Root, options, top, []);
        ConfigurationOverrides overrides = new(options, ledger);
        overrides.ApplyEnvironment(environment);
        overrides.ApplyCommandLine(commandLineOverrides);

        // The checks would access the real node's directories and certificates, and a test machine may lack even the file. The host validates what remains.
        if (options.Temporary && isHosted) return new ConfigurationResult(options, [], [.. ledger.Errors.Select(error => $"{error} (ignored for a test)")]);
        ReportMissing(document.Root, file.Name, ledger);
        ClusterOptions cluster = options.Cluster;
        cluster.DbRootDir = paths.ExpandDirectory(FieldPaths.DbRootDir, cluster.DbRootDir, cluster.NodeId, ledger);
        if (purpose != ReadingPurpose.Embedded)
            cluster.LogDir = paths.ExpandDirectory(FieldPaths.LogDir, cluster.LogDir, cluster.NodeId, ledger);
        new ConfigurationChecks(options, ledger, purpose).Run();

        if (!ledger.HasErrors)
            MakeDirectoriesAbsolute(cluster);
        return new ConfigurationResult(ledger.HasErrors ? null : options, ledger.Errors, ledger.Notices);
    }

    /// <summary>Validates options that were set in code, without modifying them. Errors identify each setting by its property name.</summary>
    /// <param name="options">The options to validate.</param>
    /// <returns>
    /// A result that contains either the options or all configuration errors. The returned options are the same instance, unless the data directory begins with
    /// ~ or an environment variable; in that case, they are a copy with the expanded path.
    /// </returns>
    public static ConfigurationResult Check(DEngineOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);

        const string source = "options";
        ConfigurationDiagnostics ledger = new(new ConfigurationOrigin(source, null)) { NamesDefaults = false };
        foreach (string unreadable in options.Section?.Unreadable ?? [])
            ledger.MarkUnusable(unreadable);
        ConfigurationBinder.Validate(ConfigurationSchema.Fields, options, new BindingScope(ledger, source, hasLines: false, path: ""));
        string directory = new PathExpansion(Environment.GetEnvironmentVariable)
            .ExpandDirectory(FieldPaths.DbRootDir, options.Cluster.DbRootDir, options.Cluster.NodeId, ledger);
        DEngineOptions expanded = directory == options.Cluster.DbRootDir ? options : options.WithDbRootDir(directory);
        new ConfigurationChecks(expanded, ledger, ReadingPurpose.Embedded).Run();

        IReadOnlyList<ConfigurationMistake> errors = options.Section?.Merge(ledger.Errors, options) ?? [.. ledger.Errors.Select(OptionNames.Translate)];
        return new ConfigurationResult(errors.Count > 0 ? null : expanded, errors, ledger.Notices);
    }

    /// <summary>Reports each missing required field, at the header of its table if the file has one.</summary>
    private static void ReportMissing(TomlTable root, string file, ConfigurationDiagnostics ledger)
    {
        if (ledger.IsIncomplete)
            return;

        foreach (ConfigurationField<DEngineOptions> field in ConfigurationSchema.Fields)
        {
            if (!field.IsRequired || ledger.IsGiven(field.Path))
                continue;

            string section = field.Path[..field.Path.IndexOf('.', StringComparison.Ordinal)];
            int line = root.Find(section)?.KeyPosition.Line ?? 1;
            ledger.MarkUnusable(field.Path);
            ledger.Report(new ConfigurationOrigin(file, line), field.Path, "nothing", $"{field.Range} (required)");
        }
    }

    /// <summary>Makes the directories absolute, so that a later change of the working directory does not affect where the data is.</summary>
    private static void MakeDirectoriesAbsolute(ClusterOptions cluster)
    {
        cluster.MakeDbRootDirAbsolute();
        cluster.LogDir = Path.GetFullPath(cluster.LogDir);
    }
}
