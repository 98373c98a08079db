using System.CommandLine;
using DEngine.Tls;

namespace DEngine.Server.CommandLine.Certificates;

/// <summary>The <c>secret</c> command, which prints a value for <c>cluster.secret</c>.</summary>
internal static class SecretCommand
{
    public static Command Build(Terminal terminal)
    {
        Command command = new("secret", "Generate a secret for a cluster on several machines\n"
            + $"Give it to every node as cluster.secret or DENGINE__CLUSTER__SECRET, and to clients as {ClusterSecret.Variable}.");
        command.SetAction(_ => terminal.Out.WriteLine(ClusterSecret.Generate()));
        return command;
    }
}
