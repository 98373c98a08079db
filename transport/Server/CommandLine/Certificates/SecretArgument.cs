using System.CommandLine;
using System.CommandLine.Parsing;
using DEngine.Tls;

namespace DEngine.Server.CommandLine.Certificates;

/// <summary>The sources of the cluster secret. No option takes the secret itself, because every user of a machine can see a process's arguments.</summary>
internal sealed class SecretArgument(Terminal terminal)
{
    private const string FileVariable = $"{ClusterSecret.Variable}_FILE";

    public Option<string> File { get; } = new("--secret-file")
    {
        Description = $"A file that contains the cluster's secret. Default: the secret in {ClusterSecret.Variable}, or the file in {FileVariable}",
        HelpName = "FILE",
    };

    /// <summary>Removes the secret from the environment of another process, including the variable from which a node reads it.</summary>
    public static void RemoveFrom(IDictionary<string, string?> environment)
    {
        string[] names = [ClusterSecret.Variable, FileVariable, "DENGINE__CLUSTER__SECRET"];
        foreach (string name in environment.Keys.Where(key => names.Contains(key, StringComparer.OrdinalIgnoreCase)).ToArray()) _ = environment.Remove(name);
    }

    public bool IsOnCommandLine(CommandResult command) => command.GetResult(File) is not null;

    /// <summary>Returns a client's certificates, or null if no secret is given.</summary>
    /// <exception cref="IOException">The secret is invalid, or its file cannot be read.</exception>
    public TlsCertificates? LoadCertificates(CommandResult command) => Read(command, TlsCertificates.FromSecret, TlsCertificates.FromSecretFile);

    /// <summary>Returns the secret, or null if none is given.</summary>
    /// <inheritdoc cref="LoadCertificates" path="/exception"/>
    public ClusterSecret? Load(CommandResult command) =>
        Read(command, ClusterSecret.Parse, static path => ClusterSecret.Parse(ClusterSecret.ReadFile(path), path));

    private T? Read<T>(CommandResult command, Func<string, string, T> fromText, Func<string, T> fromFile)
        where T : class =>
        command.GetResult(File) is { Tokens: [var given, ..] } ? fromFile(given.Value)
        : terminal.Variable(ClusterSecret.Variable) is { Length: > 0 } text ? fromText(text, ClusterSecret.Variable)
        : terminal.Variable(FileVariable) is { Length: > 0 } path ? fromFile(path)
        : null;
}
