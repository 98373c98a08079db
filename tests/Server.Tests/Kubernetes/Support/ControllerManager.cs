using DEngine.Server.Tests.Etcd.Support;

namespace DEngine.Server.Tests.Kubernetes.Support;

/// <summary>A real kube-controller-manager. It listens nowhere, and connects only to one API server.</summary>
internal static class ControllerManager
{
    public const string Program = "kube-controller-manager";

    public static Tool Start(Credentials credentials, ApiServer server)
    {
        string config = credentials.Write("kubeconfig", $$"""
            apiVersion: v1
            kind: Config
            clusters: [{ name: test, cluster: { server: '{{server.Url}}', certificate-authority: '{{credentials.Authority}}' } }]
            users: [{ name: admin, user: { token: '{{credentials.Token}}' } }]
            contexts: [{ name: test, context: { cluster: test, user: admin } }]
            current-context: test
            """);

        // Only the controllers that a Deployment needs: those for volumes look for plugins on the machine.
        return new Tool(Programs.Find(Program)!, [
            $"--kubeconfig={config}", "--secure-port=0", "--bind-address=127.0.0.1",
            "--controllers=deployment-controller,replicaset-controller,garbage-collector-controller,serviceaccount-controller"]);
    }
}
