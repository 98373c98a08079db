using DEngine.Engine;

namespace DEngine.Server.Http;

internal sealed partial class NodeHttp
{
    public StartupProgress Progress => _node.Progress;
}
