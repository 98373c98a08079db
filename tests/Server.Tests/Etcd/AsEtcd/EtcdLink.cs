using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Etcd.AsEtcd;

/// <summary>A symbolic link named etcd that points to the server, in a directory of its own.</summary>
internal sealed class EtcdLink : IDisposable
{
    private readonly ScratchDirectory _directory = new();

    public EtcdLink() => File.CreateSymbolicLink(PathOf("etcd"), RealNode.Executable);

    public string Data => PathOf("data");

    public string PathOf(string name) => Path.Combine(_directory.Path, name);

    /// <param name="flags">The arguments.</param>
    /// <param name="variables">Environment variables, each as NAME=VALUE.</param>
    public RealNode Start(string[] flags, params string[] variables) =>
        RealNode.Run(
        [
            "env", .. Environment.GetEnvironmentVariables().Keys.Cast<string>().Where(IsEtcds).Select(name => $"--unset={name}"),
            .. variables, PathOf("etcd"), .. flags,
        ]);

    /// <summary>Starts with the flags of Kubernetes' integration tests, which put the socket in the data directory.</summary>
    public RealNode StartAsKubernetesDoes() => Start([
        "--data-dir", Data, "--listen-client-urls", $"unix://{Data}/etcd.sock", "--advertise-client-urls", "http://127.0.0.111:0",
        "--listen-peer-urls", "http://127.0.0.1:0", "-log-level", "warn", "--quota-backend-bytes", "8589934592"]);

    /// <returns>The process's standard output.</returns>
    public async Task<string> AskAsync(string flag)
    {
        using Tool asked = new(PathOf("etcd"), [flag]);
        Assert.Equal(0, await asked.EndAsync());
        return asked.Out;
    }

    public void Dispose() => _directory.Dispose();

    private static bool IsEtcds(string variable) => variable.StartsWith("ETCD_", StringComparison.Ordinal);
}
