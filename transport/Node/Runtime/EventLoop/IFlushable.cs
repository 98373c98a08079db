namespace DEngine.Runtime.EventLoop;

/// <summary>An object that buffers output during a pass of the event loop, and sends it when it is flushed.</summary>
internal interface IFlushable
{
    void Flush();
}
