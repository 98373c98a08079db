using System.ComponentModel;
using System.Diagnostics;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Tls;

/// <summary>A container often runs under a user id that the password file lacks, and without <c>HOME</c>.</summary>
public sealed class NoHomeDirectoryTests
{
    /// <summary>The user id differs only inside the namespace, so the process keeps its permissions on the test's files.</summary>
    private static readonly string[] WithoutHomeDirectory = ["unshare", "--user", "--map-user=54321", "env", "-u", "HOME"];

    [HomelessFact]
    public async Task A_node_and_the_command_line_use_TLS_without_a_home_directory()
    {
        await using TlsCluster files = new();
        using RealCluster cluster = ClusterOn(files);

        cluster.Start(1, WithoutHomeDirectory);

        await PutAsync(cluster, files, cluster[1]);
    }

    [HomelessFact]
    public async Task An_embedded_node_uses_TLS_without_a_home_directory()
    {
        await using TlsCluster files = new();
        using RealCluster cluster = ClusterOn(files);
        int[] ports = FreePorts.Take(2);

        using RealNode application = RealNode.Run(
        [
            .. WithoutHomeDirectory, Path.Combine(AppContext.BaseDirectory, "three-nodes-embedded"),
            "--port", $"{ports[0]}", "--health-port", $"{ports[1]}", "--config-path", $"{cluster.Configure(1)}.toml",
        ]);

        await PutAsync(cluster, files, application);
    }

    private static RealCluster ClusterOn(TlsCluster files)
    {
        files.Trust(files.Authority);
        files.Write("node", TlsCluster.Issue(files.Authority, "node", TlsCluster.Loopback));
        return new RealCluster(
            $"""
            [tls]
            enable_tls = true
            certificate_authority_root_path = "{files.PathOf("ca.pem")}"
            server_certificate_path = "{files.PathOf("node.pem")}"
            server_private_key_path = "{files.PathOf("node-key.pem")}"
            """,
            nodes: 1);
    }

    private static async Task PutAsync(RealCluster cluster, TlsCluster files, RealNode node)
    {
        string output = "";
        await Waiting.UntilAsync(
            async () =>
            {
                Assert.False(node.HasExited, node.Output);
                using RealNode command = RealNode.Run(
                [
                    .. WithoutHomeDirectory, RealNode.Executable, "put", "key", "value",
                    "--endpoints", $"https://{cluster.Endpoints}", "--cacert", files.PathOf("ca.pem"),
                ]);
                int exitCode = await command.WaitForExitAsync();
                output = command.Output;
                return exitCode == 0;
            },
            () => $"{output}\n{node.Output}");
    }

    /// <summary>A test that is skipped, with a reason, if a process cannot run under another user id.</summary>
    [AttributeUsage(AttributeTargets.Method)]
    private sealed class HomelessFactAttribute : FactAttribute
    {
        public override string? Skip
        {
            get
            {
                try
                {
                    using Process trial =
                        Process.Start(new ProcessStartInfo(WithoutHomeDirectory[0], [.. WithoutHomeDirectory[1..], "true"]) { RedirectStandardError = true })!;
                    trial.WaitForExit();
                    return trial.ExitCode == 0 ? null : "a process may not have a user namespace on this machine";
                }
                catch (Win32Exception)
                {
                    return "no unshare on this machine";
                }
            }
        }
    }
}
