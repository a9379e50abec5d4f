"""The service for operation-based data types, and the layout of what it stores and sends."""
