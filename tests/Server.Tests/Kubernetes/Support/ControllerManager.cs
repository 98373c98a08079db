using DEngine.Server.Tests.Etcd.Support;

namespace DEngine.Server.Tests.Kubernetes.Support;

/// <summary>A real kube-controller-manager. It listens nowhere, and connects only to one API server.</summary>
internal static class ControllerManager
{
    public const string Program = "kube-controller-manager";

    /// <param name="credentials">The API server's credentials.</param>
    /// <param name="server">Its API server.</param>
    /// <param name="controllers">Names without "-controller". List only those needed, as volume controllers search the machine for plugins.</param>
    public static Tool Start(Credentials credentials, ApiServer server, params string[] controllers) => new(Programs.Find(Program)!, [
        $"--kubeconfig={credentials.WriteKubeconfig(server.Url)}", "--secure-port=0", "--bind-address=127.0.0.1",
        $"--controllers=garbage-collector-controller,serviceaccount-controller{string.Concat(controllers.Select(name => $",{name}-controller"))}"]);
}
