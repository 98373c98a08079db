using DEngine.Engine;

namespace DEngine.Server.Http;

internal sealed partial class NodeHttp
{
    public StartProgress Progress => _node.Progress;
}
