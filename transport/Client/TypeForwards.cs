using System.Runtime.CompilerServices;
using DEngine;

// These types were in this assembly in 0.1.0, and are in DEngine.Protocol now. Programs compiled then still find them.
[assembly: TypeForwardedTo(typeof(DEngineException))]
[assembly: TypeForwardedTo(typeof(ErrorCodes))]
[assembly: TypeForwardedTo(typeof(InvalidRequestException))]
[assembly: TypeForwardedTo(typeof(KeyValueEntry))]
