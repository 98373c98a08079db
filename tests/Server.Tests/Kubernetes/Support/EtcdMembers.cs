using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Etcd.Support;

namespace DEngine.Server.Tests.Kubernetes.Support;

/// <summary>Three members of a real etcd that requires client certificates, and etcdctl.</summary>
internal sealed class EtcdMembers(Credentials credentials) : IDisposable
{
    private readonly ScratchDirectory _directory = new();
    private readonly string[] _peerUrls = [.. FreePorts.Take(3).Select(port => $"http://127.0.0.1:{port}")];
    private readonly List<Tool> _running = [];

    public string[] Urls { get; } = [.. FreePorts.Take(3).Select(port => $"https://127.0.0.1:{port}")];

    /// <summary>Starts the members. After <see cref="Stop"/>, they keep their data.</summary>
    public async Task StartAsync()
    {
        _running.AddRange(Urls.Select((url, member) => new Tool(Programs.Find("etcd")!, [
            "--name", $"m{member}", "--data-dir", Path.Combine(_directory.Path, $"m{member}"),
            "--initial-cluster", string.Join(',', _peerUrls.Select((peer, other) => $"m{other}={peer}")),
            "--listen-peer-urls", _peerUrls[member], "--initial-advertise-peer-urls", _peerUrls[member],
            "--listen-client-urls", url, "--advertise-client-urls", url, "--client-cert-auth",
            "--trusted-ca-file", credentials.Authority, "--cert-file", credentials.Member.Certificate, "--key-file", credentials.Member.Key])));
        foreach (string url in Urls) await EtcdctlAsync(url, "endpoint", "health");
    }

    /// <param name="url">The URL of one of these members, or of a node that accepts the same certificates.</param>
    /// <param name="command">The etcdctl command and its arguments.</param>
    public Tool StartEtcdctl(string url, params string[] command) =>
        new(Programs.Find("etcdctl")!, ["--endpoints", url, "--dial-timeout=60s", "--command-timeout=60s", .. credentials.ClientArguments, .. command]);

    /// <returns>The standard output of etcdctl.</returns>
    public async Task<string> EtcdctlAsync(string url, params string[] command)
    {
        using Tool etcdctl = StartEtcdctl(url, command);
        Assert.True(await etcdctl.EndAsync() == 0, $"{etcdctl}");
        return etcdctl.Out;
    }

    public void Stop()
    {
        foreach (Tool member in _running) member.Dispose();
        _running.Clear();
    }

    public void Dispose()
    {
        Stop();
        _directory.Dispose();
    }
}
