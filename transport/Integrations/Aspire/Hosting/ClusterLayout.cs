using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Aspire.Hosting;

namespace DEngine.Aspire;

/// <summary>The ports and the data directory of a cluster. Members store each other's addresses, so a persistent directory also records its ports.</summary>
internal sealed class ClusterLayout(string name, int nodes, int? firstPort) : IDisposable
{
    public const string Host = "127.0.0.1";

    /// <summary>
    /// The range for automatic ports. It is below the ephemeral port range, so that no outgoing connection has taken a node's port when the node restarts.
    /// </summary>
    private const int PortMin = 30_000, PortMax = 32_767;

    private const string PortsFile = "ports";

    private readonly Lock _gate = new();
    private string? _persistentDirectory;
    private RunDirectory? _temporary;

    public IReadOnlyList<int> Ports { get; private set; } = firstPort is { } first ? [.. Enumerable.Range(first, nodes)] : FreePorts(nodes);

    /// <param name="field">The name of a setting, such as <c>store.max_bytes</c>.</param>
    public static string VariableOf(string field) => $"DENGINE__{field.Replace(".", "__", StringComparison.Ordinal).ToUpperInvariant()}";

    /// <exception cref="DistributedApplicationException">The directory belongs to a cluster with a different node count or different ports.</exception>
    public void KeepIn(string directory)
    {
        _persistentDirectory = directory;
        string file = Path.Combine(directory, PortsFile);
        if (!File.Exists(file)) return;
        int[] kept = [.. File.ReadLines(file)
            .Select(static line => int.TryParse(line, CultureInfo.InvariantCulture, out int port) ? port : 0).Where(static port => port > 0)];
        if (kept.Length != nodes || (firstPort is not null && !kept.SequenceEqual(Ports)))
        {
            throw new DistributedApplicationException(
                $"The data directory {directory} belongs to a {kept.Length}-node cluster on ports {string.Join(", ", kept)}, "
                + $"so \"{name}\" cannot use it with a different node count or different ports. "
                + "Pass the same node count and port to AddDEngine, or delete the directory.");
        }

        Ports = kept;
    }

    /// <returns>The path of the file.</returns>
    public string WriteConfiguration(int node)
    {
        string path = Path.Combine(PrepareDirectory(), $"n{node}.toml");
        File.WriteAllLines(path,
            ["# The app host writes this file at each start.", "[cluster]", .. FieldsOf(node, Quoted).Select(static field => $"{field.Name} = {field.Value}")]);
        return path;
    }

    /// <summary>Returns a node's configuration as environment variables, for a project that embeds the node.</summary>
    public IEnumerable<(string Name, string Value)> VariablesOf(int node) =>
        FieldsOf(node, static text => text).Select(static field => (VariableOf($"cluster.{field.Name}"), field.Value));

    public void Dispose() => _temporary?.Dispose();

    private (string Name, string Value)[] FieldsOf(int node, Func<string, string> quote) =>
    [
        ("node_id", $"{node}"),
        ("listen_address", quote($"{Host}:{Ports[node - 1]}")),
        ("initial_cluster", $"[{string.Join(", ", Ports.Select(static (port, at) => $"{{ id = {at + 1}, address = \"{Host}:{port}\" }}"))}]"),

        // The names by which the application's containers reach this machine.
        ("allowed_hosts", quote("host.docker.internal,host.containers.internal,aspire.dev.internal")),
        ("db_root_dir", quote(Path.Combine(PrepareDirectory(), "db"))),
        ("log_dir", quote(Path.Combine(PrepareDirectory(), "logs"))),
    ];

    private string PrepareDirectory()
    {
        lock (_gate)
        {
            string directory = _persistentDirectory ?? (_temporary ??= new RunDirectory()).Path, ports = Path.Combine(directory, PortsFile);
            Directory.CreateDirectory(directory);
            if (!File.Exists(ports)) File.WriteAllLines(ports, Ports.Select(static port => port.ToString(CultureInfo.InvariantCulture)));
            return directory;
        }
    }

    private static string Quoted(string text) =>
        $"\"{string.Concat(text.Select(static letter => letter is '"' or '\\' or < ' ' ? $"\\u{(int)letter:X4}" : $"{letter}"))}\"";

    private static int[] FreePorts(int count)
    {
        int start = Random.Shared.Next(PortMax - PortMin);
        int[] free = [.. Enumerable.Range(start, PortMax - PortMin).Select(static at => PortMin + (at % (PortMax - PortMin))).Where(IsFree).Take(count)];
        return free.Length == count ? free
            : throw new DistributedApplicationException($"There are not enough free ports between {PortMin} and {PortMax}. Pass a port to AddDEngine.");
    }

    private static bool IsFree(int port)
    {
        using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
