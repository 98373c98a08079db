using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Kubernetes;

[Trait("Size", "Long")]
public sealed class KubeadmTests
{
    /// <summary>
    /// kubeadm cannot run a single check. So it shares a network namespace with the node, where it reaches nothing else and has no container runtime.
    /// Its PATH is empty, which ends the preflight after the checks and before it would pull an image.
    /// It requires an API server address other than 127.0.0.1.
    /// </summary>
    private const string Script = """
        "$1" link set lo up && "$1" address add 192.0.2.1/32 dev lo || exit
        "$2" dev --listen 127.0.0.1:2379 >/dev/null &
        trap 'kill $!; wait' EXIT
        until "$2" ready 127.0.0.1:2379 >/dev/null 2>&1; do kill -0 $! || exit; sleep 0.1; done
        PATH= "$3" init phase preflight --config kubeadm.yaml --v 1 2>&1
        """;

    [FactWith("kubeadm", "unshare", "ip")]
    public async Task The_preflight_of_kubeadm_accepts_a_node_as_external_etcd()
    {
        using ScratchDirectory directory = new();
        string kubeadm = Programs.Find("kubeadm")!;
        using Tool version = new(kubeadm, ["version", "--output", "short"]);
        Assert.Equal(0, await version.EndAsync());

        // Without a version, kubeadm would ask the internet for the newest.
        await File.WriteAllTextAsync(Path.Combine(directory.Path, "kubeadm.yaml"), $$"""
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: InitConfiguration
            localAPIEndpoint: { advertiseAddress: 192.0.2.1 }
            nodeRegistration: { name: localhost, criSocket: "unix://{{directory.Path}}/no-runtime.sock", imagePullPolicy: Never }
            ---
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: ClusterConfiguration
            kubernetesVersion: {{version.Out.Trim()}}
            etcd: { external: { endpoints: ["http://127.0.0.1:2379"] } }
            """);

        using Tool preflight = new(
            Programs.Find("unshare")!, ["--map-root-user", "--net", "sh", "-c", Script, "sh", Programs.Find("ip")!, RealNode.Executable, kubeadm],
            directory: directory.Path);

        _ = await preflight.EndAsync();
        Assert.True(preflight.Out.Split("validating the external etcd version") is [_, var result]
            && result.Contains("[ERROR FileExisting", StringComparison.Ordinal), $"{preflight}");
        Assert.True(!preflight.Out.Contains("ExternalEtcdVersion", StringComparison.Ordinal), preflight.Out);
    }
}
