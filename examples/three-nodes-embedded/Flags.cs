using System.Net;

namespace ThreeNodesEmbedded;

internal sealed record Flags(IPAddress Host, int Port, int HealthPort, string ConfigPath)
{
    public const string Usage = "Usage: three-nodes-embedded [--port 8081] [--health-port 10001] [--config-path config/n1] [--host 127.0.0.1]";

    /// <summary>Parses the command-line arguments. Returns null if they are invalid.</summary>
    public static Flags? Parse(string[] arguments)
    {
        Flags? flags = new(IPAddress.Loopback, 8081, 10001, Environment.GetEnvironmentVariable("CONFIG_PATH") ?? "config/n1");
        foreach (string[] pair in arguments.Chunk(2))
        {
            flags = pair switch
            {
                ["--port", string text] when ushort.TryParse(text, out ushort port) && port > 0 => flags with { Port = port },
                ["--health-port", string text] when ushort.TryParse(text, out ushort port) && port > 0 => flags with { HealthPort = port },
                ["--config-path", string path] => flags with { ConfigPath = path },
                ["--host", string text] when IPAddress.TryParse(text, out IPAddress? host) => flags with { Host = host },
                _ => null,
            };
            if (flags is null) return null;
        }

        return flags;
    }
}
