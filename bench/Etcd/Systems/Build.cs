using System.Reflection;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>One build of DEngine that is measured: the current one, a release or a variant.</summary>
/// <param name="Server">Path of <c>dengine</c>.</param>
internal sealed record Build(string Server)
{
    public const string Today = "today";

    /// <summary>
    /// The file that identifies a directory of libraries. The core assembly would not work for that, because the simulator copies it next to a native server.
    /// </summary>
    private const string Hosting = "DEngine.Hosting.dll";

    private const string Compiled = "bin/Release/net11.0";

    public string Name { get; init; } = Today;

    /// <summary>The directory of the client and the embedded engine that its <see cref="Worker"/>s use.</summary>
    public string Libraries { get; init; } = WithLibraries(DirectoryOf(Server)) ?? AppContext.BaseDirectory;

    /// <summary>The environment variables for the build's nodes.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Variables { get; init; } = [];

    /// <summary>Whether this is a second copy of the reference, which shows the variation between identical clusters.</summary>
    public bool IsTwin { get; private init; }

    public bool IsNative => !File.Exists(Path.Combine(DirectoryOf(Server), "dengine.dll"));

    /// <param name="text">
    /// DIRECTORY, optionally followed by comma-separated VARIABLE=VALUE or section.field=VALUE assignments. The directory contains the server and its
    /// libraries, or is a built clone.
    /// </param>
    /// <param name="name">The name of the build, or null to use its version.</param>
    /// <exception cref="ArgumentException">The text is invalid. The message says why.</exception>
    public static Build Parse(string text, string? name = null)
    {
        string[] parts = text.Split(',');
        string directory = Path.GetFullPath(parts[0]);
        string? server = Below("dengine", "dist/dengine", $"transport/Server/{Compiled}/dengine").FirstOrDefault(File.Exists);
        string? libraries = server is null ? null : WithLibraries([DirectoryOf(server), .. Below(".", "bench", $"transport/Server/{Compiled}")]);
        if (server is null || libraries is null)
            throw new ArgumentException(
                $"{directory} lacks dengine or {Hosting}. Specify a built clone, or the output of `dotnet build transport/Server -c Release`.");

        name ??= AssemblyName.GetAssemblyName(Path.Combine(libraries, Hosting)).Version!.ToString(3);
        return new Build(server) { Name = name, Libraries = libraries }.With(parts[1..]);

        IEnumerable<string> Below(params string[] paths) => paths.Select(path => Path.GetFullPath(path, directory));
    }

    /// <summary>
    /// Returns the build with additional variables. A name with a dot is a configuration field, and is converted to the variable that sets it. An earlier value
    /// for the same name takes precedence.
    /// </summary>
    /// <exception cref="ArgumentException">An assignment is not NAME=VALUE.</exception>
    public Build With(IEnumerable<string> assignments) => this with
    {
        Variables =
        [
            .. Variables,
            .. assignments.Select(assignment => assignment.Split('=', 2) switch
            {
                [string field, string value] when field.Contains('.') =>
                    KeyValuePair.Create($"DENGINE__{field.Replace(".", "__", StringComparison.Ordinal).ToUpperInvariant()}", value),
                [{ Length: > 0 } variable, string value] => KeyValuePair.Create(variable, value),
                _ => throw new ArgumentException($"\"{assignment}\" is neither VARIABLE=VALUE nor section.field=VALUE."),
            }),
        ],
    };

    /// <summary>
    /// Returns the build for the cluster in a directory. A new cluster does not form next to another cluster's archive, so each gets a folder of its own.
    /// </summary>
    public Build ForCluster(string directory) => this with
    {
        Variables =
        [
            .. Variables.Select(pair => pair.Key == "DENGINE__BACKUP__TO" && Directory.Exists(pair.Value)
                ? KeyValuePair.Create(pair.Key, Directory.CreateDirectory(Path.Combine(pair.Value, Path.GetFileName(directory))).FullName)
                : pair),
        ],
    };

    public void SetVariables(IDictionary<string, string?> environment)
    {
        foreach ((string variable, string value) in Variables.Reverse()) environment[variable] = value;
    }

    public Build Twin() => this with { Name = $"{Name} again", IsTwin = true };

    /// <summary>The name of this build's case or product in the results, such as "native-put-100 of 0.2.0".</summary>
    public string Label(string name) => Name == Today ? name : $"{name} of {Name}";

    public override string ToString() =>
        $"{Name}: {Server} ({(IsNative ? "native" : "on the runtime")}), libraries of "
        + $"{Libraries}{string.Concat(Variables.Select(pair => $", {pair.Key}={pair.Value}"))}";

    private static string DirectoryOf(string server) =>
        Path.GetDirectoryName(File.Exists(server) ? File.ResolveLinkTarget(server, returnFinalTarget: true)?.FullName ?? server : server)!;

    private static string? WithLibraries(params string[] directories) => directories.FirstOrDefault(directory => File.Exists(Path.Combine(directory, Hosting)));
}
